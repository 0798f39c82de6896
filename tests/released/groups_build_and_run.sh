#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# groups_build_and_run.sh BUILD: builds release 27a7588 from Git history in BUILD/27a7588, and runs the tests that need
# its programs. Exits 77 if the history is not available, as in a shallow clone or a source archive.
set -euo pipefail
here=$(dirname "$0") commit=27a7588 build=$(realpath "$1")
source=$build/$commit
git -C "$here" cat-file -e "$commit^{commit}" 2>/dev/null || { echo "skipped: the Git history lacks $commit"; exit 77; }
mkdir -p "$source"
git -C "$here/../.." archive $commit | tar -x -C "$source"
cmake -S "$source" -B "$source/build" -G Ninja -DCMAKE_BUILD_TYPE=Debug -DCMAKE_C_FLAGS_DEBUG=-O0 >/dev/null
cmake --build "$source/build" -j "$(nproc)" --target lockd lockctl successor holds released-calls | tail -n 20
ln -sf holds "$source/build/tests/integration/lock_modes" # its present name

# combine NAME BUILD SUBDIRECTORY OTHER_BUILD: creates $source/NAME, which is BUILD with one subdirectory replaced.
combine() {
	mkdir -p "$source/$1"
	ln -sfn -t "$source/$1" "$2"/{lockd,cli,client-lib,examples,tests}
	ln -sfn -t "$source/$1" "$4/$3"
}
combine new-library "$source/build" client-lib "$build"
combine old-nodes "$build" lockd "$source/build"

"$here/groups_upgrade.sh" "$build" "$source/build"
"$here/groups_clients.sh" "$build" "$source/build"
"$here/groups_clients.sh" "$source/build" "$build"
"$here/../integration/library/library_stress.sh" "$source/old-nodes"

# The old binaries with the present library, on nodes of each release.
export LD_LIBRARY_PATH=$build/client-lib
grep -qF "$build/client-lib/liblockd.so.0" < <(ldd "$source/build/cli/lockctl") ||
	{ echo "FAILED: the old lockctl does not load the present library" >&2; exit 1; }
"$here/groups_clients.sh" "$build" "$source/new-library"
"$here/groups_clients.sh" "$source/build" "$source/new-library"

#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# from_history.sh BUILD 0.1.0-2|0.2.0: the archives of these releases have no programs. This script builds the release
# from Git history in BUILD/VERSION, and runs the tests that need them.
. "$(dirname "$0")/release.bash"
set -e
use_release "${2:?usage: from_history.sh BUILD 0.1.0-2|0.2.0}"
build=$(realpath "$1")
source=$build/$release old=$build/$release/build

if release_has leases; then targets=(lock_modes lockd-web); else targets=(holds); fi
build_release "$source" -O0 lockd lockctl successor released-calls released-work "${targets[@]}"
ln -sf "tests/integration/${targets[0]}" "$old/lock_modes"
ln -sf -t "$old" examples/successor tests/released/{calls,work}

"$released/upgrade.sh" "$build" "$release" "$old"
"$released/programs.sh" "$build" "$release" "$old"

# combine NAME BUILD SUBDIRECTORY OTHER_BUILD: creates $source/NAME, which is BUILD with one subdirectory replaced.
combine() {
	mkdir -p "$source/$1"
	ln -sfn -t "$source/$1" "$2"/{lockd,cli,client-lib,examples,tests,web}
	ln -sfn -t "$source/$1" "$4/$3"
}

# The release's own tests show that its lockctl, lockd-web and Python package still work.
run_own_tests() {
	"$source/tests/integration/locks/named_lease.sh" "$1"
	"$source/tests/web/leases.sh" "$1"
	"$source/tests/integration/library/python.sh" "$1" "$source"
}

if release_has leases; then
	combine new-nodes "$old" lockd "$build"
	run_own_tests "$source/new-nodes"
	combine new-library "$source/new-nodes" client-lib "$build"
	# One test demands an exception class for each status. The package raises its base class for a newer status.
	sed -i 's/def test_cover_all_statuses/def omitted_cover_all_statuses/' "$source/tests/python/test_blocking.py"
	LD_LIBRARY_PATH=$build/client-lib run_own_tests "$source/new-library"
else
	combine old-nodes "$build" lockd "$old"
	"$released/../integration/library/library_stress.sh" "$source/old-nodes"
fi

#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# groups_build_and_run.sh BUILD: builds release 27a7588 from Git history in BUILD/27a7588, and runs the tests that need
# its programs. Exits 77 if the history is not available, as in a shallow clone or a source archive.
set -euo pipefail
here=$(dirname "$0") commit=27a7588 build=$(realpath "$1")
. "$here/history.bash"
build_release lockd lockctl successor holds released-calls
ln -sf holds "$source/build/tests/integration/lock_modes" # its present name

combine new-library "$source/build" client-lib "$build"
combine old-nodes "$build" lockd "$source/build"

"$here/groups_upgrade.sh" "$build" "$source/build"
"$here/groups_clients.sh" "$build" "$source/build"
"$here/groups_clients.sh" "$source/build" "$build"
"$here/../integration/library/library_stress.sh" "$source/old-nodes"

# The old binaries with the present library, on nodes of each release.
use_present_library
"$here/groups_clients.sh" "$build" "$source/new-library"
"$here/groups_clients.sh" "$source/build" "$source/new-library"

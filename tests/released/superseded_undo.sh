#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# superseded_undo.sh BUILD VERSION: a forgotten node of the release does not stop upgraded nodes again, and both
# versions read each other's marker.
. "$(dirname "$0")/release.bash"
. "$(dirname "$0")/../integration/harness/superseded.bash"
cluster_begin "$1" 5
use_release "$2"
unpack old

for i in 1 2 3 4 5; do old_node_start $i; done
eventually states_agree 5 || fail "the nodes differ"
for i in 1 2 5; do node_kill $i; done
expect_exit 0 offline 5 recover --supersede
for i in 5 1 2; do node_start $i; done
for i in 1 2 3 4; do await_superseded $i 5; done
for i in 1 2 3 5; do node_kill $i; done

forget_logs
old_node_start 1
node_start 3
for i in 1 3; do await_superseded $i 5; done
for i in 1 3; do node_kill $i; done

forget_logs
for i in 1 2 3; do rm "$folder/node$i/superseded"; done
for i in 1 2 3; do node_start $i; done
for i in 1 2 3; do await_log $i 'peer=4 .*has replaced its cluster'; done
expect_serving "1 2 3"
echo ok

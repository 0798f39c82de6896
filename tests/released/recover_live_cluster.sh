#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# recover_live_cluster.sh BUILD VERSION: `lockd recover` finds the leader of a cluster that runs the release.
. "$(dirname "$0")/release.bash"
. "$(dirname "$0")/../integration/harness/superseded.bash"
cluster_begin "$1" 3
use_release "$2"
unpack old

for i in 1 2 3; do old_node_start $i; done
eventually states_agree 3 || fail "the nodes differ"
expect_serving 3
node_kill 3
expect_refusal 3 recover
old_node_start 3
node_kill 1
expect_serving "2 3"
echo ok

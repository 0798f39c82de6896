#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# superseded.sh BUILD VERSION: the release runs a recovered cluster, and keeps its list of predecessors in a backup. In
# the middle of an upgrade, the old cluster's upgraded node stops, and the release's node logs why it is refused.
. "$(dirname "$0")/release.bash"
. "$(dirname "$0")/../integration/harness/superseded.bash"
cluster_begin "$1" 3
use_release "$2"
unpack old

for i in 1 2 3; do old_node_start $i; done
expect_serving "1 2 3"
eventually states_agree 3 || fail "the nodes differ"
for i in 1 2 3; do node_kill $i; done
expect_exit 0 offline 3 recover
old_node_start 3
eventually old_lockctl backup "$folder/backup" || fail "the release does not serve the recovered cluster"
node_kill 3
rm -r "$folder/node3"
expect_exit 0 offline 3 restore "$folder/backup"

node_start 3
node_start 1
await_superseded 1 3
old_node_start 2
await_log 2 'peer=1 .*has replaced its cluster'
eventually via 3 cluster resume --yes || fail "the new cluster has no leader"
eventually old_lockctl lease acquire held --ttl 1h --try || fail "the release's client does not find the new cluster"
! via "1 2" lock held --try --timeout 2s -- true || fail "the lock was granted twice"
echo ok

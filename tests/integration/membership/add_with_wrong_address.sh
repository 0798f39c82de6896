#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# add_with_wrong_address.sh BUILD: a node that was added with a wrong address can join once its peer line is corrected,
# even if it knows only a follower.
. "$(dirname "$0")/../harness/test.bash"
cluster_begin "$1" 5
peers_are 1 2 3
endpoints_are 1 2 3
for i in 1 2 3; do node_start $i; done
cluster_wait_leader >/dev/null || fail "no leader"
expect_exit 0 "$lockctl" cluster transfer 2
is_waiting() { "$lockctl" cluster members | grep -q ":${peer_port[5]} "; }

# Node 4 advertises the port of node 5, which never starts.
peers_are 1
node_start 4 --peer "4 127.0.0.1:${peer_port[5]} 127.0.0.1:${client_port[4]}"
eventually is_waiting || fail "node 4 is not waiting to be added"
expect_exit 75 "$lockctl" cluster add 4
expect_text "$folder/err" "at 127.0.0.1:${peer_port[5]}"

node_kill 4 TERM
peers_are 1 4
node_start 4
# The first attempt can precede the node's handshake with the leader.
eventually "$lockctl" cluster add 4 || fail "the leader does not learn the corrected address"
expect_exit 0 "$lockctl" cluster members
expect_text "$folder/out" "^ *4 +voter .*:${peer_port[4]} "
echo ok

#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# superseded_restore.sh BUILD: a restored cluster stops the original only at the address of a member. Every node of a
# later successor does so too.
. "$(dirname "$0")/../harness/superseded.bash"
cluster_begin "$1" 5

peers_are 1 2 3
endpoints_are 1 2 3
for i in 1 2 3; do node_start $i; done
expect_serving "1 2 3"
expect_exit 0 "$lockctl" backup "$folder/backup"

echo "A copy at other addresses does not stop the original, even if a member's address leads to it."
node_kill 3
expect_exit 0 offline 4 restore "$folder/backup"
peers_are 1 2 4
own_port=${peer_port[4]}
peer_port[4]=${peer_port[3]}
node_start 4
peer_port[4]=$own_port
for i in 1 2; do await_log $i 'node 4 answers at the address of node 3'; done
expect_serving "1 2"
node_kill 4

echo "Nor does a drill at a member's address."
rm -r "$folder/node3"
drill 3 restore "$folder/backup"
peers_are 1 2 3
node_start 3
for i in 1 2; do await_log $i 'belong to different clusters'; done
expect_serving "1 2"
node_kill 3

echo "A node that has joined the successor's successor stops the original."
for i in 1 2; do node_kill $i; done
peers_are 4
node_start 4
eventually via 4 backup "$folder/second" || fail "no backup of the copy"
node_kill 4
expect_exit 0 offline 5 restore "$folder/second"
rm -r "$folder/node3"
peers_are 3 5
endpoints_are 5
for i in 5 3; do node_start $i; done
add_node 3
peers_are 1 2 3
for i in 1 2; do node_start $i; done
for i in 1 2; do await_superseded $i 3; done
eventually "$lockctl" cluster resume --yes || fail "the new cluster has no leader"
expect_serving "3 5"
echo ok

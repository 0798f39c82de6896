#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# superseded_undo.sh BUILD: after a stop was undone, a forgotten node does not stop the cluster again, but a successor
# does. Nodes 1 to 3 are voters, and the learner 4 is recovered by mistake.
. "$(dirname "$0")/../harness/superseded.bash"
cluster_begin "$1" 4

peers_are 1 2 3
endpoints_are 1 2 3
for i in 1 2 3; do node_start $i; done
peers_are 1 2 3 4
node_start 4
add_node 4 --learner
eventually states_agree 4 || fail "the learner does not catch up"
node_kill 4
cp -a "$folder/node4" "$folder/learner"
expect_exit 0 offline 4 recover --supersede
node_start 4
for i in 1 2 3; do await_superseded $i 4; done
node_kill 4

# undo NODE…
undo() {
	local i
	for i; do
		node_kill "$i"
		rm "$folder/node$i/superseded"
	done
	forget_logs
}

expect_node_3_is_ignored() {
	for i in 1 2; do node_start $i; done
	for i in 1 2; do await_log $i 'peer=3 .*has replaced its cluster'; done
	expect_serving "1 2"
}

# Only node 1 meets the successor, and node 2 learns of it from node 1.
expect_stop_through_node_1() {
	for i in 1 2; do node_kill $i; done
	forget_logs
	node_start 4
	node_start 1
	await_superseded 1 4
	node_kill 4
	node_start 2
	await_superseded 2 4
}

echo "A forgotten node that is still running does not stop the others."
undo 1 2
expect_node_3_is_ignored

echo "The same successor stops them again if it returns."
expect_stop_through_node_1
undo 1 2

echo "A forgotten node that is restarted does not stop the others either."
node_kill 3
node_start 3
expect_node_3_is_ignored

echo "Another recovery at the same address stops them."
rm -r "$folder/node4"
mv "$folder/learner" "$folder/node4"
expect_exit 0 offline 4 recover --supersede
expect_stop_through_node_1
undo 1 2
expect_node_3_is_ignored

echo "It does not stop the member that rejoins, even if that member restarts and reaches only the forgotten node."
names_the_cause() { "$lockctl" health | grep 'node 3 .*has stopped serving.*SUPERSEDED CLUSTER'; }
eventually names_the_cause || fail "health does not name the cause: $("$lockctl" health)"
mv "$folder/node4" "$folder/successor"
eventually "$lockctl" cluster remove 4 || fail "node 4 is not removed"
node_start 4
add_node 4 --learner
await_log 4 'peer=3 .*has replaced its cluster'
has_stored_all() { [ "$(wc -l <"$folder/node4/successors")" -eq 3 ]; }
eventually has_stored_all || fail "node 4 does not store the three undone stops"
has_joined() { "$lockctl" status --json | jq -e 'any(.nodes[]; .node == 4 and any(.peers[]?; .node == 4))'; }
eventually has_joined || fail "node 4 does not learn of its addition"
for i in 1 2 4; do node_kill $i TERM; done
forget_logs
node_start 4
await_log 4 'peer=3 .*has replaced its cluster'
for i in 1 2; do node_start $i; done
expect_serving "1 2 4"

echo "The forgotten node rejoins when the stop is undone there too."
undo 3
node_start 3
node_kill 1
expect_serving "2 3"
echo ok

#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Checks changes of node addresses. Addresses recorded in the cluster override outdated configuration files. If all
# addresses change while the nodes are down, the cluster recovers using the configuration files. A node that was down
# finds a leader whose address has changed meanwhile.
. "$(dirname "$0")/../harness/test.bash"
cluster_begin "$1" 3

# move I…: assigns new ports to these nodes, in the configuration of every node that is started afterwards.
move() {
	local i
	for i; do
		free_ports 2
		client_port[i]=${ports[-2]} peer_port[i]=${ports[-1]}
	done
	peers_are 1 2 3
}
# record I: records the node's current addresses in the cluster. Two subcommands can do this.
record() {
	$lockctl cluster "$([ "$1" = 1 ] && echo add || echo address)" "$1" \
		--peer-address "127.0.0.1:${peer_port[$1]}" --client-address "127.0.0.1:${client_port[$1]}" \
		>"$folder/out" 2>&1 || fail "the address of node $1 is not taken: $(cat "$folder/out")"
}
all_follow() { $lockctl status --json | jq -e '[.nodes[] | select(.applied != null) | "\(.applied) \(.state_hash)"] | length == 3 and (unique | length == 1)'; }
together() { eventually all_follow || fail "$1: $($lockctl status)"; }

for i in 1 2 3; do node_start $i; done
together "at first"

for i in 1 2 3; do node_kill $i TERM; done
move 1 2 3
endpoints_are 1 # the client discovers the other nodes through node 1
for i in 1 2 3; do node_start $i; done
together "after all have moved"
$lockctl lock x -- true || fail "no lock after all have moved"
for i in 1 2 3; do record $i; done
old_flags=("${peer_flags[@]}")

# Node 3 moves, and nodes 1 and 2 keep their outdated configuration.
node_kill 3 TERM
move 3
node_start 3
record 3
together "after node 3 has moved"
peer_flags=("${old_flags[@]}")
for i in 1 2; do
	node_kill $i TERM
	node_start $i
	together "node $i, whose file has an old address of node 3"
done

# Node 2 moves and becomes the leader while node 1 is down. Node 3 has the new address in its configuration; node 1 does
# not.
for i in 1 2 3; do node_kill $i TERM; done
move 2
node_start 2
node_start 3
endpoints_are 2 3
eventually sh -c "$lockctl cluster members --json | jq -e .members" || fail "2 and 3 have no leader: $($lockctl status)"
record 2
eventually "$lockctl" cluster transfer 2 || fail "node 2 does not lead"
peer_flags=("${old_flags[@]}")
node_start 1
endpoints_are 1 2 3
together "a node that was away while its leader moved"
[ "$(cluster_leader)" = 2 ] || fail "node 2 leads no more: $($lockctl status)"
echo "found wherever they went"

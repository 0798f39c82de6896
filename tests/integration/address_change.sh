#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Addresses change. Those that the cluster has agreed on count, whatever old configuration files say; a cluster whose machines all
# got others while they were down comes back by its files; and a node that was away finds a leader that has moved meanwhile.
. "$(dirname "$0")/test.bash"
cluster_begin "$1" 3
lockctl=$bin/cli/lockctl

move() { # I…: from its next start on that node is somewhere else, and the files of who starts from here on say so
	local i
	for i; do
		free_ports 2
		client_port[i]=${ports[-2]} peer_port[i]=${ports[-1]}
	done
	peers_are 1 2 3
}
record() { # I: the cluster agrees on where it is
	$lockctl cluster add "$1" --peer-address "127.0.0.1:${peer_port[$1]}" --client-address "127.0.0.1:${client_port[$1]}" \
		>"$folder/out" 2>&1 || fail "the address of node $1 is not taken: $(cat "$folder/out")"
}
all_follow() { $lockctl status --json | jq -e '[.nodes[] | select(.applied != null) | "\(.applied) \(.state_hash)"] | length == 3 and (unique | length == 1)'; }
together() { eventually 30 all_follow || fail "$1: $($lockctl status)"; }

for i in 1 2 3; do node_start $i; done
together "at first"

for i in 1 2 3; do node_kill $i TERM; done
move 1 2 3
endpoints_are 1 # the others are learned from it
for i in 1 2 3; do node_start $i; done
together "after all have moved"
$lockctl lock x -- true || fail "no lock after all have moved"
for i in 1 2 3; do record $i; done
old_flags=("${peer_flags[@]}")

# The files of 1 and 2 stay as they are.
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

# Node 1 does not hear where node 2 goes, and is led by it from there. Node 3 finds node 2 by its file.
for i in 1 2 3; do node_kill $i TERM; done
move 2
node_start 2
node_start 3
endpoints_are 2 3
eventually 20 sh -c "$lockctl cluster members --json | jq -e .members" || fail "2 and 3 have no leader: $($lockctl status)"
record 2
eventually 20 "$lockctl" cluster transfer 2 || fail "node 2 does not lead"
peer_flags=("${old_flags[@]}")
node_start 1
endpoints_are 1 2 3
together "a node that was away while its leader moved"
[ "$(cluster_leader)" = 2 ] || fail "node 2 leads no more: $($lockctl status)"
echo "found wherever they went"

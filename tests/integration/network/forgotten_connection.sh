#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# forgotten_connection.sh BUILD KIND: a firewall forgets one connection, and the nodes replace it.
#   raft       each of Raft's connections in turn
#   snapshot   the connection of a snapshot, on a link that is slow but must stay in use
#   client     a client's connection, and then the idle one that a node has opened to proxy it
# shellcheck source=tests/integration/harness/sites.bash
. "$(dirname "$0")/../harness/sites.bash"
sites_begin "$1" 1 2 3

# is_gone SITE PORT: the kernel has no socket with that local port, not even a closed one that still retransmits.
is_gone() { [ -z "$(in_site "$1" ss -Htn state connected sport "$2")" ]; }
is_replaced() { local_ports "$1" "$2" "${peer_port[$2]}" | grep -qvx "$3"; }
has_one_connection() { [ "$(local_ports "$1" "$2" "${peer_port[$2]}" | wc -l)" -eq 1 ]; }
is_healthy() { "$lockctl" health --timeout 2s; }

begin() {
	for i in 1 2 3; do site_node_start $i "$@"; done
	eventually "$lockctl" cluster transfer 1 || fail "node 1 does not become the leader"
	eventually is_healthy || fail "the cluster is not healthy"
}

test_raft() {
	local pair from to port began
	begin
	for pair in '3 2' '2 3' '3 1' '1 3'; do
		read -r from to <<<"$pair"
		eventually has_one_connection "$from" "$to" || fail "node $from has several connections to node $to"
		port=$(local_ports "$from" "$to" "${peer_port[to]}") began=$(now_ms)
		forget_ports "$from" "$port"
		eventually is_replaced "$from" "$to" "$port" || fail "node $from keeps its connection to node $to"
		expect_fast "the replacement from node $from to node $to" $(($(now_ms) - began)) 3500
		eventually is_healthy || fail "the cluster does not recover: $("$lockctl" health)"
	done
	expect_text "$folder/node3.log" 'peer receives nothing from this node, reconnecting: peer=2'
}

test_snapshot() {
	local last port
	# A new leader would send its own snapshot.
	local flags=(--checkpoint-log-bytes 262144 --trailing-log-bytes 65536 --check-quorum-ms 4000 --election-ms-min 4000
		--election-ms-max 8000)
	begin "${flags[@]}"
	last=$("$lockctl" status --json | jq '.nodes[] | select(.node == 1) | .log_last')
	node_kill 3
	"$bin/tests/integration/pairs" 1000 8 --hold held/ --value-bytes 4000 >"$folder/holder" &
	has_trimmed() {
		"$bin/tests/integration/pairs" 200 8 >/dev/null &&
			"$lockctl" status --json | jq -e "any(.nodes[]; .node == 1 and .locks >= 1000 and .log_first > $last + 1)"
	}
	within 120 has_trimmed || fail "the leader does not trim its log: $("$lockctl" status)"

	tc qdisc add dev site3 root tbf rate 1mbit burst 16k latency 100ms || { echo "skipped: the kernel lacks tbf"; exit 77; }
	site_node_start 3 "${flags[@]}"
	transfers() { [ "$(grep -c 'sending a snapshot: peer=3' "$folder/node1.log")" -ge "$1" ]; }
	eventually transfers 1 || fail "node 1 sends no snapshot"
	! within 7 transfers 2 || fail "node 1 takes a slow connection for a dead one"
	port=$(in_site 1 ss -Htn state established dst "10.0.0.3:${peer_port[3]}" | sort -nk2 |
		awk 'END {sub(/.*:/, "", $3); print $3}')
	forget_ports 1 "$port"
	tc qdisc del dev site3 root
	# After 60 s without progress, a transfer ends for another reason.
	within 40 transfers 2 || fail "node 1 keeps the forgotten connection"
	eventually states_agree 3 || fail "node 3 does not catch up: $("$lockctl" status)"
}

test_client() {
	local holder port proxy raft_ports
	add_site 4 || fail "cannot add site 4"
	begin
	spawn_in_site 4 "$lockctl" lock job --ttl 2m -- sleep infinity
	holder=$!
	eventually "$lockctl" show job || fail "the holder does not start"
	spawn_in_site 4 "$lockctl" lock other -- sleep infinity
	eventually "$lockctl" show other || fail "the other holder does not start"
	port=$(in_site 4 ss -Htnp state established dst 10.0.0.1 | awk "/pid=$!,/"' {sub(/.*:/, "", $3); print $3}')
	forget_ports 4 "$port"
	# Without a reset, the kernel would go on for 30 s or longer.
	within 20 is_gone 4 "$port" || fail "the replaced connection can still deliver its requests"
	kill $holder $!
	wait $holder $!

	raft_ports=$(for i in 2 3; do local_ports $i 1 "${peer_port[1]}"; done)
	break_link 1 4
	spawn_in_site 4 "$lockctl" lock proxied --ttl 2m --timeout "$patience" -- sleep infinity
	holder=$!
	eventually "$lockctl" show proxied || fail "the holder finds no proxy"
	freeze $holder
	for proxy in 2 3; do
		port=$(local_ports $proxy 1 "${peer_port[1]}" | grep -vxF "$raft_ports") && break
	done
	forget_ports $proxy "$port"
	eventually is_gone $proxy "$port" || fail "node $proxy keeps the forgotten connection of its client"
	thaw $holder
	kill $holder
	wait $holder
	expect_exit 1 "$lockctl" show proxied
}

"test_$2"
echo ok

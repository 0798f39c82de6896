#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Checks that a node closes the connections of an unreachable host within a minute. That host has two clients: an idle
# one, and one whose grant is sent after the link goes down. An idle client on another host keeps its connection.
# Skipped (exit 77) without root.
. "$(dirname "$0")/../harness/test.bash"
cluster_begin "$1" 1
net=lockd$$

remove_namespaces() {
	cluster_kill_all
	for name in node gone stays; do ip netns del "$net-$name" 2>/dev/null; done
}
trap 'remove_namespaces; cluster_end' EXIT
ip netns add "$net-node" 2>/dev/null || {
	echo "skipped: network namespaces need root"
	exit 77
}
ip -n "$net-node" link set lo up
# machine NAME N: creates a namespace with its own link to the node, whose address on that link is 10.77.N.1.
machine() {
	ip netns add "$net-$1"
	ip -n "$net-node" link add "to-$1" type veth peer name eth0 netns "$net-$1" || fail "no veth pair"
	ip -n "$net-node" address add "10.77.$2.1/24" dev "to-$1"
	ip -n "$net-$1" address add "10.77.$2.2/24" dev eth0
	ip -n "$net-node" link set "to-$1" up
	ip -n "$net-$1" link set eth0 up
}
machine gone 1
machine stays 2
ip netns exec "$net-node" "$bin/lockd/lockd" --tls off --node 1 --data "$folder/node1" --listen-client 0.0.0.0:7600 --listen-peer 127.0.0.1:7601 \
	--log-level debug >"$folder/node1.log" 2>&1 &
node_pid[1]=$!

serves() { ip netns exec "$net-gone" "$lockctl" --endpoints 10.77.1.1 --timeout 2s lock ready --try -- true; }
eventually serves || fail "the node does not serve"
# The node warns that other hosts can reach it without TLS.
[ "$(grep -c 'any host that can reach these ports' "$folder/node1.log")" -eq 1 ] || fail "the node does not warn once of its open ports"
expect_exit 0 ip netns exec "$net-stays" "$lockctl" --endpoints 10.77.2.1 status
expect_text "$folder/out" 'off: open to unauthenticated clients'
# on NAME N ARGUMENTS…: runs lockctl in the background on that host.
on() {
	local name=$1 node=10.77.$2.1
	shift 2
	ip netns exec "$net-$name" "$lockctl" --endpoints "$node" "$@" >/dev/null 2>&1 &
}
# connected N COUNT: succeeds if the node has COUNT connections to that host.
connected() { [ "$(ip netns exec "$net-node" ss -Htn state established "dst 10.77.$1.2" | wc -l)" -eq "$2" ]; }
waits() { ip netns exec "$net-stays" "$lockctl" --endpoints 10.77.2.1 show queue --json | jq -e '.waiters | length == 1'; }

on stays 2 lock queue
holder=$!
eventually connected 2 1 || fail "no connection"
on stays 2 observe job
on gone 1 observe job
on gone 1 lock queue --ttl 60s
eventually waits || fail "nobody waits for the lock"
eventually connected 1 2 || fail "the clients did not connect"
ip -n "$net-node" link set to-gone down
kill "$holder"
began=$(now_ms)
eventually connected 1 0 || fail "a machine that is gone for a minute has connections: $(ip netns exec "$net-node" ss -tno)"
echo "noticed after $(($(now_ms) - began)) ms"
eventually grep -q 'client connection ended: from=10.77.1.2:' "$folder/node1.log" || fail "the node did not notice"
connected 2 1 || fail "a silent client lost its connection"
echo ok

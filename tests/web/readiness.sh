#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# readiness.sh BUILD SOURCE: /readyz succeeds while a gateway reaches a majority of the nodes, even during a long
# election, and examples/election/haproxy-gateways.cfg acts on it.
examples=$(realpath "$2")/examples
. "$(dirname "$0")/election_examples.bash"
require haproxy
cluster_begin "$(realpath "$1")" 3
cd "$folder" || exit 1
# The election of a silent leader's successor takes longer than the check tolerates a lack of contact.
peer_flags+=(--groups 3 --election-ms-min 3200 --election-ms-max 3600)

status() { curl -s --noproxy '*' --max-time "$patience" -o body -w '%{http_code}' "$@" "$url/readyz"; }
has_status() { [ "$(status "${@:2}")" = "$1" ]; }
expect_status() {
	has_status "$@" || fail "the check does not give $*: $(cat body) $(curl -s --noproxy '*' "$url/v1/nodes")"
}
haproxy_uses_gateway() { grep -oE 'web1 is (UP|DOWN)' haproxy.log | tail -n 1 | grep -q UP; }
haproxy_avoids_gateway() { grep -oE 'web1 is (UP|DOWN)' haproxy.log | tail -n 1 | grep -q DOWN; }

web_start --allow-writes
expect_status 503
! grep "${client_port[1]}" body || fail "the response names a node"

# Nothing listens at the address of the second server.
free_ports 2
gateway_port[1]=${url##*:} gateway_port[2]=${ports[-2]}
with_gateways haproxy-gateways.cfg | sed "s/bind :8080/bind 127.0.0.1:${ports[-1]}/" >test.cfg
haproxy -db -n 200 -f test.cfg >haproxy.log 2>&1 &
eventually haproxy_avoids_gateway || fail "HAProxy uses a gateway without a cluster: $(cat haproxy.log)"

for i in 1 2 3; do node_start $i || fail "node $i does not start"; done
leader=$(cluster_wait_leader) || fail "no leader"
eventually haproxy_uses_gateway || fail "HAProxy does not use a ready gateway: $(cat haproxy.log)"
expect_status 200
[ "$(cat body)" = '{}' ] || fail "the response reveals $(cat body)"
expect_status 200 --head
expect_status 200 --http1.0 -H 'Host:'
expect_status 200 -H 'Host: 192.0.2.1'
expect_status 200 -H 'Authorization: Bearer unknown'
expect_status 405 -X POST

freeze "${node_pid[$leader]}"
cluster_wait_leader >successor &
election=$!
until has_ended $election; do
	expect_status 200
	sleep 0.1
done
wait $election || fail "no new leader"

# Only the new leader remains.
follower=$((6 - leader - $(cat successor)))
freeze "${node_pid[$follower]}"
began=$(now_ms)
eventually haproxy_avoids_gateway || fail "HAProxy uses a gateway that reaches a minority: $(cat haproxy.log)"
expect_fast "leaving a gateway that reaches only an isolated leader" $(($(now_ms) - began)) 5500
eventually has_status 503 || fail "the check succeeds with a minority"
thaw "${node_pid[$follower]}"
eventually has_status 200 || fail "the check does not recover"
echo ok

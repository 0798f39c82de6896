#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# election_haproxy.sh BUILD SOURCE: with examples/election/haproxy.cfg, HAProxy routes only to the current leader.
examples=$(realpath "$2")/examples
. "$(dirname "$0")/election_examples.bash"
require node haproxy
election_begin "$1" 1
trap candidates_end EXIT
export LOCKD_TTL_MS=600000

# Both servers respond at all times, whether or not they lead.
free_ports 4
service=${ports[-4]} checks=${ports[-3]}
for i in 1 2; do
	node -e "require('http').createServer((_, response) => response.end('app$i')).listen(${ports[-i]}, '127.0.0.1')" &
	eventually is_listening "${ports[-i]}" || fail "app$i does not listen"
done
with_gateways haproxy.cfg | sed -E "s/bind :80$/bind 127.0.0.1:$service/; s/([: ])7679$/\1$checks/
	s/10.0.1.1:8000/127.0.0.1:${ports[-1]}/; s/10.0.1.2:8000/127.0.0.1:${ports[-2]}/" >test.cfg
haproxy -db -n 200 -f test.cfg >haproxy.log 2>&1 &
eventually is_listening "$service" || fail "HAProxy does not listen: $(cat haproxy.log)"

routes_to() {
	for _ in 1 2 3 4; do
		[ "$(curl -s --max-time "$patience" "http://127.0.0.1:$service")" = "$1" ] || return 1
	done
}
await_route() { eventually routes_to "$1" || fail "HAProxy does not route to '$1' only: $(cat haproxy.log)"; }

await_route ''
candidate_start node service/api app1 'exec sleep 600'
await_route app1
candidate_start node service/api app2 'exec sleep 600'
await_waiters service/api 1

# A hung gateway accepts connections. The route survives it, and HAProxy stops sending checks to it.
freeze "${gateway_pid[1]}"
end=$(($(now_ms) + patience * 1000))
until grep -q 'gateways/web1 is DOWN' haproxy.log; do
	routes_to app1 || fail "a hung gateway changes the route: $(cat haproxy.log)"
	[ "$(now_ms)" -lt $end ] || fail "HAProxy does not detect a hung gateway: $(cat haproxy.log)"
	sleep 0.1
done
thaw "${gateway_pid[1]}"
eventually grep -q 'gateways/web1 is UP' haproxy.log || fail "the gateway stays down: $(cat haproxy.log)"

kill -KILL "${gateway_pid[1]}"
wait "${gateway_pid[1]}" 2>/dev/null
end=$(($(now_ms) + 1500))
while [ "$(now_ms)" -lt $end ]; do
	routes_to app1 || fail "the loss of a gateway changes the route: $(cat haproxy.log)"
	sleep 0.1
done
kill "${candidate_pid[app1]}"
await_route app2
kill "${candidate_pid[app2]}"
await_route ''
echo ok

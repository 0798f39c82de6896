#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# election_nginx.sh BUILD SOURCE: with examples/election/nginx.conf, every request succeeds while one gateway hangs, and
# while the cluster is slower than nginx's first timeout.
examples=$(realpath "$2")/examples
. "$(dirname "$0")/election_examples.bash"
require nginx
election_begin "$1" 1
nginx_start

# call PATH [CURL_OPTION...]: gives up long before the timeout for acquires would end a request to a hung gateway.
call() {
	curl -fsS --max-time "$patience" -H "Authorization: Bearer $LOCKD_BEARER_TOKEN" \
		-H 'Content-Type: application/json' "$nginx_url/v1/$1" "${@:2}"
}
lease=$(call lease/acquire -d '{"name": "a", "ttl_ms": 600000}' | jq -c '{name: "a", token}')

# nginx alternates between the gateways, so one of two requests reaches the hung one.
for i in 1 2; do
	freeze "${gateway_pid[$i]}"
	for _ in 1 2 3 4; do expect_exit 0 call lease/renew -d "$lease"; done
	for _ in 1 2; do expect_exit 0 call 'election?name=a'; done
	thaw "${gateway_pid[$i]}"
done

freeze "${node_pid[1]}"
call lease/renew -d "$lease" >slow 2>&1 &
slow=$!
sleep 3
thaw "${node_pid[1]}"
wait $slow || fail "a renewal fails while the cluster is slow: $(cat slow nginx.log)"
expect_text slow '"held":true'

call 'observe?name=a' --no-buffer >observed &
observer=$!
eventually grep -q 'event: leader' observed || fail "nginx does not forward the event: $(cat nginx.log)"
! has_ended $observer || fail "the stream has ended: $(cat observed nginx.log)"
expect_exit 0 call lease/release -d "$lease"
echo ok

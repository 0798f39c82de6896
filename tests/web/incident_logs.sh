#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# incident_logs.sh BUILD: with one node down, the logs show each lost lock, and nothing about the gateway's reconnects.
. "$(dirname "$0")/web.bash"
cluster_begin "$1" 3
for i in 1 2 3; do node_start $i --log-level debug; done
eventually "$lockctl" lock first -- true || fail "the cluster does not serve"
web_start --act
node_kill 3
eventually "$lockctl" lock second -- true || fail "two nodes do not serve"
post() { expect_exit 0 curl -fsS --noproxy '*' -H 'Content-Type: application/json' -d "$2" "${url%/}/v1/$1"; }
expect_logged() { eventually grep -qE -- "$1" "$folder"/*.log || fail "no log has '$1'"; }

post open '{"label": "a \"job\""}'
key=$(jq -r .session "$folder/out")
post acquire '{"session": "'"$key"'", "names": ["one", "two"]}'
die_holding killed
expect_logged 'event=expired lock="killed" .* pid=[0-9]+ .*ttl_ms=3000 .*connection=(closed from=127|unknown)'
expect_logged 'event=expired lock="one" host="[^"]+" label="a \\"job\\"" lock2="two" .*locks=2 kind=http-session'
! grep -F "$key" "$folder"/*.log || fail "a log reveals the session's key"

expect_logged 'node 3 cannot be reached from .*does not respond'
! grep 'closed a client connection.*cannot be reached' "$folder"/*.log || fail "a node logs routine proxy requests"
web_stop

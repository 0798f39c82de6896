#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# session_outage.sh BUILD: in an outage, an HTTP session's wait_ms still ends the wait, and a release with a cooldown
# survives the close of its session.
# shellcheck source=tests/web/web.bash
. "$(dirname "$0")/web.bash"
cluster_begin "$1" 1
node_start 1
eventually "$lockctl" lock ready --shared -- true || fail "the cluster does not start"
web_start --act --timeout 2s

# post ROUTE SESSION [FIELDS]
post() { curl -sS -H 'Content-Type: application/json' -d "{\"session\": \"$2\"${3:+, $3}}" "${url%/}/v1/$1"; }
open() { curl -sS -H 'Content-Type: application/json' -d '{"ttl_ms": 300000}' "${url%/}/v1/open" | jq -er .session; }
expect_json() { jq -e "$1" <<<"$2" >/dev/null || fail "not $1: $2"; }
is_cooling_down() { "$lockctl" lock job --try -- true 2>&1 | grep cooldown; }

worker=$(open) && waiter=$(open) || fail "no session: $(cat "$folder/web.log")"
expect_json .held "$(post acquire "$worker" '"name": "job", "hold": "job"')"

node_kill 1
expect_json '.error.status == "WAIT_EXPIRED"' "$(post acquire "$waiter" '"name": "free", "wait_ms": 1000')"
expect_json '.error.outcome == "UNKNOWN"' "$(post release "$worker" '"hold": "job", "rest_ms": 3600000')"
expect_json .error "$(post close "$worker")"

node_start 1
eventually is_cooling_down || fail "the cooldown is lost"
expect_json '.holds == []' "$(post renew "$waiter")"
expect_exit 0 "$lockctl" lock free --wait "${patience}s" -- true
echo ok

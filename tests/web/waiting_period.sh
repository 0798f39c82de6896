#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# waiting_period.sh BIN: an acquire that fails during the waiting period after a recovery says so.
. "$(dirname "$0")/web.bash"
cluster_begin "$1" 1

post() { curl -sS "$url/v1/$1" -H 'Content-Type: application/json' -d "$2"; }
# fails_with PATH BODY STATUS TEXT
fails_with() {
	post "$1" "$2" |
		jq -e --arg status "$3" --arg text "$4" '.error | .status == $status and (.message | contains($text))'
}

node_start 1 || fail "the node does not start"
eventually "$lockctl" lock job --ttl 1h -- true || fail "the cluster does not serve"
expect_exit 0 "$lockctl" backup "$folder/backup"
node_kill 1
rm -r "$folder/node1"
expect_exit 0 "$bin/lockd/lockd" restore "$folder/backup" --data "$folder/node1" --node 1 "${peer_flags[@]}" --yes
node_start 1 --listen-local "$folder/socket" || fail "the restored node does not start"
eventually "$lockctl" ls || fail "the restored node does not serve"

# A client that may see only its own names learns the reason too.
rule() { expect_exit 0 "$lockctl" --endpoints "$folder/socket" rule "$@"; }
rule set "user:$(id -un)" all
rule set anybody see job
expect_exit 0 "$lockctl" why job
expect_text "$folder/err" 'waiting period'
rule remove anybody job
rule set anybody all

web_start --act
try='{"name": "job", "wait_ms": 0}'
eventually fails_with lease/acquire "$try" HELD 'waiting period' || fail "a lease: $(post lease/acquire "$try")"
session=$(post open '{"ttl_ms": 600000}' | jq -e .session) || fail "no session"
eventually fails_with acquire "{\"session\": $session, \"names\": [\"a\", \"b\"], \"wait_ms\": 100}" WAIT_EXPIRED \
	'waiting period' || fail "an acquire in a session does not name the waiting period"

expect_exit 0 "$lockctl" cluster resume --yes
expect_exit 0 "$lockctl" lease acquire job --ttl 1h --wait "${patience}s"
eventually fails_with lease/acquire "$try" HELD 'the lock is held' ||
	fail "a held lock: $(post lease/acquire "$try")"
web_stop || fail "exit $? on SIGTERM"
echo ok

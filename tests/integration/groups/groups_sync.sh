#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# groups_sync.sh BUILD: sessions and access rules apply to all groups, including one that is temporarily unavailable.
# shellcheck source=tests/integration/harness/test.bash
. "$(dirname "$0")/../harness/test.bash"
cluster_begin "$1" 5
for i in 1 2 3 4 5; do node_start "$i" --groups 2; done
eventually "$lockctl" cluster copies 3 || fail "no cluster"
expect_exit 0 "$lockctl" cluster move one two pay/june --to 2
expect_exit 0 "$bin/tests/integration/sessions-across-groups"

# Nodes 2, 3 and 4 are the voters of group 2.
expect_exit 0 "$lockctl" rule set anybody all
session=$("$lockctl" lock one -- "$lockctl" session ls --json | jq -er '.sessions[0].id') || fail "no session"
node_kill 2
node_kill 3
expect_exit 69 "$lockctl" rule set anybody see pay/ --timeout 30s
expect_text "$folder/err" 'not yet in force in every group: not confirmed by group 2;'
# The cluster cannot tell whether group 2 has a part of this session.
expect_exit 69 "$lockctl" session end "$session" --timeout 30s
expect_text "$folder/err" 'not confirmed by group 2;'
free_ports 1
"$bin/web/lockd-web" --act --listen "127.0.0.1:${ports[-1]}" --timeout 20s 2>"$folder/web.log" &
web=http://127.0.0.1:${ports[-1]}/v1
eventually curl --noproxy '*' -s "$web/openapi.json" || fail "lockd-web does not start"
expect_exit 0 curl --noproxy '*' -s -w '%{http_code}' -H 'Content-Type: application/json' -d "{\"id\": \"$session\"}" \
	"$web/end-session"
expect_text "$folder/out" '"INCOMPLETE"'
expect_text "$folder/out" 'not confirmed by group 2[;"]'
expect_text "$folder/out" '503$'
grep -q 'event=sync-deferred.*group=2' "$folder"/node*.log || fail "the unavailable group is not logged"
node_start 2 --groups 2
expect_exit 77 "$lockctl" lock one pay/june --ttl 30s --timeout $patience -- true
expect_text "$folder/err" 'one of the requested locks: .*anybody'
expect_exit 70 "$lockctl" session end zz
expect_text "$folder/err" 'invalid session ID'
expect_exit 70 "$lockctl" watch --resume zz
expect_text "$folder/err" 'invalid cursor'
echo ok

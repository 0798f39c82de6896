#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# partial_lists.sh BUILD: lockctl and HTTP list groups 1 and 3 while group 2 has no quorum.
. "$(dirname "$0")/web.bash"
cluster_begin "$1" 5
for i in 1 2 3 4 5; do node_start $i --groups 3; done
lockctl() { "$bin/cli/lockctl" "$@"; }
expect_json() { jq -e "$1" "$folder/out" >/dev/null || fail "not $1: $(cat "$folder/out")"; }
get() { curl -sS --noproxy '*' "${url%/}/v1/$1" >"$folder/out" && jq -e "$2" "$folder/out"; }
await_get() { eventually get "$@" || fail "$1: not $2: $(cat "$folder/out")"; }

eventually lockctl cluster copies 3 || fail "the cluster does not start"
for group in 1 2 3; do
	expect_exit 0 lockctl cluster move "in$group" --to $group --timeout "${patience}s" --json
done
expect_json '[.groups[].voters] == ["1,2,3,4,5", "2,3,4", "3,4,5"]'
for name in in1 in2 in3; do
	"$bin/cli/lockctl" lock $name --ttl 1h --timeout "${patience}s" >/dev/null &
	holder=$!
	eventually lockctl show $name || fail "$name is not acquired"
	{ kill -KILL $holder && wait $holder; } 2>/dev/null
done
web_start --timeout 1s
await_get 'locks?partial=true' '.held == 3 and .missing_groups == []'

node_kill 2
node_kill 3
for name in in1 in3; do expect_exit 0 lockctl show $name --timeout "${patience}s"; done
lost_quorum() { ! lockctl show in2 --timeout 500ms; }
eventually lost_quorum || fail "group 2 still serves"

expect_exit 69 lockctl ls --timeout 5s
expect_text "$folder/out" '^in3 '
expect_text "$folder/err" 'incomplete: no response from group 2\b'
expect_exit 69 lockctl ls --json --timeout 5s
[ ! -s "$folder/out" ] || fail "a partial document was printed without --partial"
expect_exit 69 lockctl ls --json --partial --timeout 5s
expect_json '[.locks[].name] == ["in1", "in3"] and .missing_groups == [2]'
expect_exit 69 lockctl session ls --json --partial --timeout 5s
expect_json '([.sessions[].held] | add) == 2 and .missing_groups == [2]'

# HTTP lists need no quorum, only a replica. Without node 4, group 2 has none.
node_kill 4
await_get 'locks?partial=true&order=name' '[.locks[].name] == ["in1", "in3"] and .missing_groups == [2]'
get locks '.held == 3 and .missing_groups == []' >/dev/null || fail "not the last complete list: $(cat "$folder/out")"
await_get 'sessions?partial=true' '.total > 0 and .missing_groups == [2]'
await_get sessions 'has("sessions") | not'
web_stop

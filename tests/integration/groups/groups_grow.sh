#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# shellcheck disable=SC2086 # $lockctl holds a command with options.
# groups_grow.sh BUILD: checks the life cycle of a cluster that starts with one group. It gains groups while locks are
# held, is balanced and restarted, gains a node, and is recovered from that node alone.
. "$(dirname "$0")/../harness/test.bash"
cluster_begin "$1" 4
lockctl="$bin/cli/lockctl --timeout 40s"
endpoints_are 1 2 3
peers_are 1 2 3
for i in 1 2 3; do node_start $i; done

# says FILTER ARGUMENT…: succeeds if the jq FILTER is true for the output of `lockctl ARGUMENT… --json`.
says() { $lockctl "${@:2}" --json | jq -e "$1" >/dev/null; }
expect_json() { says "$@" || fail "not $1: $($lockctl "${@:2}" --json 2>&1)"; }
await_json() { eventually says "$@" || expect_json "$@"; }
ranges() { $lockctl cluster groups --output group,ranges; }

eventually $lockctl rule set anybody all || fail "no cluster"
expect_exit 0 $lockctl rule set anybody see,admin closed/
$lockctl lock job --ttl 2m >/dev/null &
holder=$!
await_json .token show job
token=$($lockctl show job --json | jq -r .token)
$lockctl lock job --ttl 2m -- sh -c 'echo $LOCKD_TOKEN' >"$folder/next" &
waiter=$!
unchanged=".token == \"$token\" and .waiting == 1"
await_json "$unchanged" show job
$lockctl lock pair/a pair/b --ttl 2m -- sleep 300 &
pair=$!
await_json '.locks | length == 2' ls pair/
expect_json '[.groups[] | [.slots, .locks]] == [[1024, 3]]' cluster groups

expect_exit 64 $lockctl cluster move job --to 2
expect_text "$folder/err" "see 'lockctl cluster groups'"
await_json '.settled and [.groups[].slots] == [1024, 0, 0]' cluster grow 3
expect_exit 0 $lockctl cluster grow 3
expect_exit 64 $lockctl cluster grow 2
expect_exit 64 $lockctl cluster move job --to 4
expect_exit 64 $lockctl cluster move --slots 1024 --to 2

# A held lock moves, and the access rules already apply in the target group.
expect_exit 0 $lockctl cluster move job closed/door --to 2
expect_json '.place.group == 2 and .place.locks == 1' cluster groups job
expect_json "$unchanged" show job
expect_json '[.locks[].name] == ["job", "pair/a", "pair/b"]' ls
expect_exit 77 $lockctl lock closed/door --try -- true

# The locks of two holders move, and one holder is killed. The other holder's lease is renewed in the new group.
$lockctl lock '{lease}lives' --ttl 10s >/dev/null &
lives=$!
$lockctl lock '{lease}dies' --ttl 11s >/dev/null &
dies=$!
await_json '.locks | length == 2' ls '{lease}'
expect_exit 0 $lockctl cluster move '{lease}' --to 3
{ kill -KILL $dies && wait $dies; } 2>/dev/null

# A slot cannot move while a multi-lock request holds locks both in it and in another slot.
expect_exit 75 $lockctl cluster move pair/a --to 3
expect_text "$folder/err" 'slot [0-9]+ not moved: .* multi-lock request'
kill $pair
wait $pair
expect_exit 0 $lockctl cluster move pair/a --to 3 --force

expect_exit 0 $lockctl cluster move job --to 3
"$bin/tests/integration/move_lock_modes" || fail "a hold has not come through a move"

expect_json '.hindered == [] and ([.groups[].slots] | max - min <= 1)' cluster balance
await_json '[.locks[].name] == ["{lease}lives"]' ls '{lease}'
kill $lives
wait $lives || fail "the holder of a lock that has moved ends with $?"

# All nodes stop, one of them cleanly, and restart with a configuration that does not mention groups.
expect_exit 0 $lockctl cluster move job closed/door --to 3
before=$(ranges)
node_kill 1 TERM || fail "node 1 ends with $?"
for i in 2 3; do node_kill $i; done
for i in 1 2 3; do node_start $i; done
expect_json "$unchanged" show job
[ "$(ranges)" = "$before" ] || fail "slots lie elsewhere after a restart: $(ranges)"

# A node that joins later replicates all groups. Once nodes 1 and 2 are killed, no group has a majority without it.
peers_are 1 2 3 4
node_start 4
eventually candidates_are 4 || fail "node 4 does not call"
expect_exit 0 $lockctl cluster replace 1 4
for i in 1 2; do node_kill $i; done
endpoints_are 3 4
expect_exit 0 $lockctl cluster move job --to 2
expect_json "$unchanged" show job
kill $holder
wait $holder || fail "the holder ends with $?"
wait $waiter || fail "the waiter ends with $?"
[ "$(<"$folder/next")" -gt "$token" ] || fail "token $(<"$folder/next") after $token"

before=$(ranges)
for i in 3 4; do node_kill $i; done
expect_exit 0 "$bin/lockd/lockd" check "$folder/node4"
expect_exit 0 "$bin/lockd/lockd" recover --data "$folder/node4" --node 4 --listen-peer "127.0.0.1:${peer_port[4]}" \
	--listen-client "127.0.0.1:${client_port[4]}" --yes
node_start 4
endpoints_are 4
[ "$(ranges)" = "$before" ] || fail "slots lie elsewhere after a recovery: $(ranges)"
expect_exit 77 $lockctl lock closed/door --try -- true
expect_exit 0 $lockctl cluster resume --yes
expect_exit 0 $lockctl cluster move job --to 3
expect_exit 0 $lockctl lock job --wait 40s -- sh -c 'echo $LOCKD_TOKEN'
[ "$(<"$folder/out")" -gt "$(<"$folder/next")" ] || fail "token $(<"$folder/out") after $(<"$folder/next")"
echo ok

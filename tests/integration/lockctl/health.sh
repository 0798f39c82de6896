#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# health.sh BUILD: lockctl and the log report the state of a cluster with three groups as it loses nodes.
. "$(dirname "$0")/../harness/test.bash"
cluster_begin "$1" 3
peer_flags+=(--groups 3)
health_is() {
	$lockctl health >"$folder/out" 2>&1
	[ $? = "$1" ] && grep -qE -- "$2" "$folder/out"
}
await_health() { eventually health_is "$@" || fail "health is not $*: $(cat "$folder/out")"; }

await_health 69 '^unavailable: no node is reachable'
node_start 1 --listen-local "$folder/socket"
await_health 69 '^unavailable: no responding node belongs to a cluster'
for i in 2 3; do node_start $i; done
await_health 0 '^ok: 3 of 3 voters are up, and all 3 groups have a leader$'

# The counts cover all groups, and a session counts once although it has a sub-session in each.
$lockctl lock a{1..40} --ttl 10m -- sleep 600 &
eventually "$lockctl" show a9 || fail "the locks were not granted"
for name in a1 a2 a3 a4; do $lockctl lock $name --ttl 10m >/dev/null & done
counted() { $lockctl status --json | jq -e '.cluster | [.locks, .waiting, .sessions] == [40, 4, 5]'; }
eventually counted || fail "wrong totals: $($lockctl health --json)"
listed() { [ "$($lockctl status -o locks | xargs)" = 'LOCKS 40 40 40' ]; }
eventually listed || fail "wrong counts: $($lockctl status)"
expect_exit 0 "$bin/tests/integration/lock-cursor" a 40

# The total equals the rows of session ls, also with leases by name in every group and after slots move into group 1.
sessions_are() {
	[ "$($lockctl health --json | jq .sessions) $($lockctl session ls --json | jq '.sessions | length')" = "$1 $1" ]
}
for name in lease{1..8}; do expect_exit 0 "$lockctl" lease acquire "$name" --ttl 10m; done
eventually sessions_are 13 || fail "wrong total with leases: $($lockctl health --json) $($lockctl session ls)"
expect_exit 0 "$lockctl" cluster move a{1..6} lease{1,2} --to 1 --timeout $patience
expect_exit 0 "$lockctl" cluster move a{7,8} lease{3,4} --to 2 --timeout $patience
eventually sessions_are 13 || fail "wrong total after moves: $($lockctl health --json) $($lockctl session ls)"

# A node that has just started is no reason to check anything. On a busy machine, the start may last too long to tell.
restarted=$(now_ms)
for i in 2 3; do node_kill $i; done
for i in 2 3; do node_start $i; done
until $lockctl status --json | tee "$folder/out" | jq -e '.cluster.health == "ok"' >/dev/null; do
	(($(now_ms) - restarted < 5000)) || break
	! jq -r '.cluster.problems[]' "$folder/out" | grep -E 'check|remove' || fail "a starting node causes an alarm"
done
await_health 0 '^ok'

node_kill 3
await_health 1 '^node 3 is unreachable .*refused'
rm -r "$folder/node3"
node_start 3
await_health 1 "^node 3 is running but not participating.*'lockctl cluster remove 3'"
LOCKD_ENDPOINTS=127.0.0.1:${client_port[1]} await_health 1 '^node 3 is running but not participating'
remedy="run 'lockctl cluster remove 3', then 'lockctl cluster add 3'"
LOCKD_ENDPOINTS=$folder/socket await_health 1 "^node 3 is running .* is empty; $remedy"
node_kill 3
LOCKD_ENDPOINTS=$folder/socket await_health 1 '^node 3 is unreachable'
node_start 3 --listen-local "$folder/socket3"
LOCKD_ENDPOINTS=$folder/socket3 await_health 69 "node 3 is empty; .*$remedy on another node"

# --wait covers an outage that outlasts the waiter's session.
lease=$($lockctl lease acquire outage --ttl 10m) || fail "no lease"
$lockctl lock outage --wait 10m --ttl 3s -- true &
waiter=$!
is_waiting() { $lockctl show outage --json | jq -e '.waiting == 1'; }
eventually is_waiting || fail "the request does not wait"

node_kill 2
no_quorum='no quorum: 1 of 3 voters is up'
await_health 69 "^unavailable: $no_quorum; start or reconnect nodes 2, 3"
expect_exit 69 "$lockctl" show a1 --timeout 2s
expect_text "$folder/err" "$no_quorum; start or reconnect nodes 2, 3"
expect_exit 0 "$lockctl" status
expect_text "$folder/err" "$no_quorum"
eventually grep -q " warning $no_quorum.* missing=2,3" "$folder/node1.log" || fail "node 1 does not log the loss"
! grep 'violated the protocol' "$folder/node1.log" || fail "node 1 blames its clients"

is_old() { $lockctl ls --read session --json | jq -e '.answer.age_ms > 4000'; }
eventually is_old || fail "a session read hides its age: $($lockctl ls --read session --json | jq .answer)"

node_start 2
# One call, because a second one would fail after a first one that timed out and took effect.
expect_exit 0 "$lockctl" lease release outage "$lease" --timeout $patience
expect_exit 0 wait $waiter
await_health 1 '^degraded: 2 of 3 voters are up'
eventually grep -q 'has a quorum again' "$folder/node1.log" || fail "node 1 does not log the return of the quorum"

# The only node with data has applied nothing since its restart, and comes after an empty one.
for i in 1 2; do node_kill $i; done
rm -r "$folder/node1"
for i in 2 1; do node_start $i; done
await_health 69 "^unavailable: $no_quorum; start or reconnect nodes 1, 3 .*FORCED RECOVERY"
echo ok

#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# groups_locking.sh BUILD: checks that the library and lockctl use locks in three groups as if there were only one
# group. The library test is then repeated while nodes are killed with SIGKILL.
. "$(dirname "$0")/../harness/test.bash"
cluster_begin "$1" 3
for i in 1 2 3; do node_start $i --groups 3; done
cluster_wait_leader >/dev/null || fail "no leader"

# One request, one list and one watch cover locks in all groups, and all locks show the same session ID.
"$lockctl" watch many/ >"$folder/news" 2>"$folder/watch.err" &
watch=$!
names=()
for ((i = 1; i <= 12; i++)); do names+=("many/$i"); done
eventually "$lockctl" lock "${names[@]}" -- true || fail "not all locks are granted"
held() {
	"$lockctl" lock "${names[@]}" -- "$lockctl" ls many/ --json
}
expect_exit 0 held
jq -e '[.locks[] | .name] | length == 12 and . == sort' "$folder/out" >/dev/null || fail "the list is not whole: $(cat "$folder/out")"
jq -e '[.locks[].session] | unique | length == 1' "$folder/out" >/dev/null || fail "one session has several IDs"
groups=$(for name in "${names[@]}"; do "$lockctl" cluster groups "$name" --json | jq '.groups[0].group'; done | sort -u | tr '\n' ' ')
[ "$groups" = "1 2 3 " ] || fail "the locks lie in the groups $groups"
# The watch starts at a different time in each group, so repeat until it has reported all locks.
heard() {
	"$lockctl" lock "${names[@]}" -- true
	[ "$(awk '$2 == "released" {print $3}' "$folder/news" | sort -u | wc -l)" -eq 12 ]
}
eventually heard || fail "the watch has not told of all locks: $(cat "$folder/news" "$folder/watch.err")"
kill $watch
wait $watch 2>/dev/null

# If one of the locks is held, the failed request releases the others.
"$lockctl" lock many/7 >"$folder/holder" &
holder=$!
eventually grep -q many/7 "$folder/holder" || fail "many/7 is not granted"
expect_exit 75 "$lockctl" lock "${names[@]}" --try --ttl 10m -- true
only_one() { [ "$("$lockctl" ls many/ --json | jq '.locks | length')" -eq 1 ]; }
eventually only_one || fail "a request that failed holds locks: $("$lockctl" ls many/)"

# Ending the session that a lock shows makes its holder lose the lock.
session=$("$lockctl" ls many/ --json | jq -r '.locks[0].session')
expect_exit 0 "$lockctl" session end "$session"
code=0
wait $holder || code=$?
[ $code -eq 79 ] || fail "a holder whose session was ended exits with $code"

expect_exit 0 "$bin/tests/integration/lock_modes"
"$bin/tests/integration/lock_modes" 2>"$folder/err" &
pid=$!
kills=0
while kill -0 $pid 2>/dev/null && [ $kills -lt 3 ]; do
	node=$((kills + 1))
	node_kill $node
	kills=$((kills + 1))
	sleep 0.5
	node_start $node
	sleep 1
done
wait $pid || fail "after $kills kills: $(cat "$folder/err")"
echo "groups $groups"

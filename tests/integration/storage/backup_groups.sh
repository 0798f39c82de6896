#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Checks that a backup of several Raft groups contains the locks of all groups, even if it is taken under load or while
# slots move. In the restored cluster, every lock is free and gets a greater fencing token, and a node can join.
. "$(dirname "$0")/../harness/test.bash"
cluster_begin "$1" 3
lockd=$bin/lockd/lockd
for i in 1 2 3; do node_start $i --groups 3; done
cluster_wait_leader >/dev/null || fail "no leader"

names=(kept-{1..12}) holders=()
trap 'kill -KILL "${holders[@]}" 2>/dev/null; cluster_end' EXIT
for name in "${names[@]}"; do
	$lockctl lock "$name" --ttl 60s >/dev/null 2>&1 &
	holders+=($!)
done
all_are_held() { [ "$($lockctl ls --json | jq '.locks | length')" -eq ${#names[@]} ]; }
eventually all_are_held || fail "not all locks are held: $($lockctl ls)"
$lockctl ls --json | jq -r '.locks[] | "\(.name) \(.token)"' >"$folder/tokens"

# backup FILE GROUPS [OPTION…]
backup() {
	expect_exit 0 "$lockctl" backup "$folder/$1" --json --timeout $patience "${@:3}"
	jq -e --argjson groups "$2" --argjson bytes "$(stat -c %s "$folder/$1")" '.groups == $groups and .bytes == $bytes' \
		"$folder/out" >/dev/null || fail "$1: $(cat "$folder/out")"
	expect_exit 0 "$lockctl" backup --verify "$folder/$1"
	expect_text "$folder/out" "^groups +$2\$"
}

# restore FILE GROUPS [LOCKS]: restores the backup as a single-node cluster on node 1, and checks its locks.
restore() {
	local name before after
	rm -rf "$folder/node1"
	expect_exit 0 "$lockd" restore "$folder/$1" --data "$folder/node1" --node 1 --yes \
		--listen-peer "127.0.0.1:${peer_port[1]}" --listen-client "127.0.0.1:${client_port[1]}"
	expect_text "$folder/out" "^groups +$2\$"
	expect_text "$folder/out" "^locks +${3:-[0-9]+}\$"
	node_start 1
	expect_exit 0 "$lockctl" cluster resume --yes
	while read -r name before; do
		after=$($lockctl lock "$name" --try --timeout $patience -- sh -c 'echo $LOCKD_TOKEN') || fail "$1: $name is not free"
		[ "$after" -gt "$before" ] || fail "$1: $name has token $after after $before"
	done <"$folder/tokens"
	[ "$($lockctl ls --json | jq '.locks | length')" -eq 0 ] || fail "$1: locks are left: $($lockctl ls)"
}

backup founded 3 --node 2
expect_exit 0 sh -c "$lockctl backup - | $lockctl backup --verify -"
touch "$folder/working"
"$bin/tests/integration/pairs" 0 16 --while "$folder/working" >"$folder/pairs" 2>&1 &
work=$!
backup busy 3
rm "$folder/working"
wait $work || fail "a request failed during the backup: $(cat "$folder/pairs")"

# Each backup contains each lock exactly once, whichever group owned its slot at that moment.
expect_exit 0 "$lockctl" cluster grow 4
for group in 4 1 4; do
	for name in "${names[@]}"; do $lockctl cluster move "$name" --to $group || exit; done
done >"$folder/moves" 2>&1 &
mover=$!
while :; do
	backup moving 4 --force
	expect_exit 64 "$lockd" restore "$folder/moving" --data "$folder/none"
	expect_text "$folder/out" "^locks +${#names[@]}\$"
	kill -0 $mover 2>/dev/null || break
done
wait $mover || fail "a move failed: $(tail "$folder/moves")"
backup moved 4
layout=$($lockctl cluster groups --output group,ranges)

for i in 1 2 3; do node_kill $i; done
endpoints_are 1
restore busy 3
node_kill 1
restore founded 3 ${#names[@]}
node_kill 1
restore moved 4 ${#names[@]}
[ "$($lockctl cluster groups --output group,ranges)" = "$layout" ] || fail "slots lie elsewhere: $($lockctl cluster groups)"
expect_exit 0 "$lockctl" cluster move "${names[@]}" --to 2

rm -rf "$folder/node2"
node_start 2
eventually grep -q 'not a member yet' "$folder/node2.log" || fail "node 2 does not call: $(tail -n 5 "$folder/node2.log")"
expect_exit 0 "$lockctl" cluster add 2
backup joined 4 --node 2
echo ok

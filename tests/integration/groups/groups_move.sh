#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# groups_move.sh BUILD [NODES]: moves 1,000 held locks and 1,000 waiters (move_under_load.c) between groups under load,
# while the leaders of the source, target and controller groups are killed with SIGKILL. Checks that no lock is lost or
# granted twice and that the queue order is kept. Prints how long a slot is unavailable. With more than three NODES, the
# replication factor is 3.
. "$(dirname "$0")/../harness/test.bash"
nodes=${2:-3}
cluster_begin "$1" "$nodes"
for ((i = 1; i <= nodes; i++)); do node_start $i --groups 3; done
[ "$nodes" -le 3 ] || eventually "$lockctl" cluster copies 3 || fail "groups stay on all nodes: $($lockctl cluster groups 2>&1)"

tags=()
for ((i = 0; i < 50; i++)); do tags+=("{$i}"); done
source=2 target=3
eventually "$lockctl" cluster move "${tags[@]}" --to $source || fail "empty slots do not move: $($lockctl cluster groups 2>&1)"

mkfifo "$folder/orders" "$folder/answers"
"$bin/tests/integration/move_under_load" <"$folder/orders" >"$folder/answers" &
convoy=$!
exec {orders}>"$folder/orders" {answers}<"$folder/answers"
read -r answer <&$answers || fail "the convoy does not line up"
# ask LINE: sends a command to move_under_load, and stores the reply in $answer.
ask() { (echo "$*" >&$orders) && read -r answer <&$answers || fail "the convoy has ended at '$*'"; }
all_are_led() { $lockctl cluster groups --json >"$folder/layout" && jq -e 'all(.groups[]; .leader > 0)' "$folder/layout"; }
settled() { all_are_led && jq -e .settled "$folder/layout"; }

# round WHAT ROLE…: moves all slots from the source to the target, and kills the leaders of the ROLE groups meanwhile.
# Tries up to three times if no slot was left to move at the time of the kill.
# shellcheck disable=SC2034 # It is read as ${!role}.
controller=1 order=move
round() {
	local what=$1 left=0 tries=0 role node victims
	shift
	while [ "$left" -eq 0 ] && [ $((tries += 1)) -le 3 ]; do
		eventually all_are_led || fail "a group has no leader: $($lockctl cluster groups 2>&1)"
		mapfile -t victims < <(for role; do jq ".groups[${!role} - 1].leader" "$folder/layout"; done | sort -u)
		# shellcheck disable=SC2046 # Each process ID is an argument.
		ask "$order" "$target" $(for node in "${victims[@]}"; do echo "${node_pid[$node]}"; done)
		left=$answer
		for node in "${victims[@]}"; do wait "${node_shell[$node]}"; done
		# The move must complete while the first killed node is still down.
		for node in "${victims[@]:1}"; do node_start "$node"; done
		eventually settled || fail "$what: the move does not end: $($lockctl cluster groups 2>&1)"
		jq -e ".hindered == [] and .groups[$source - 1].locks == 0 and .groups[$target - 1].locks >= 1000" "$folder/layout" >/dev/null ||
			fail "$what: not all have moved: $($lockctl cluster groups 2>&1)"
		for node in "${victims[@]:0:1}"; do node_start "$node"; done
		ask check
		echo "$what${1:+, $left to go}: $answer"
		read -r source target <<<"$target $source"
	done
}
ask check
round "nobody killed"
round "the source's leader killed" source
round "the target's leader killed" target
order=tear round "both killed between departure and arrival" source target
round "the controller's leader killed" controller

ask drain
wait $convoy || fail "the convoy ends with $?"
echo "$answer"

# A migrated session that carries only old results is unknown to its client, so it stays until it expires.
expect_exit 0 "$lockctl" session ls --json --timeout 40s
jq -e 'all(.sessions[]; .held + .waiting == 0)' "$folder/out" >/dev/null || fail "closed sessions have left something: $(cat "$folder/out")"
echo "$(jq '.sessions | length' "$folder/out") empty guests are left to expire"

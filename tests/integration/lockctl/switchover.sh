#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# switchover.sh BUILD: checks that `lockctl recall --to` passes a lock to the chosen waiter and reports the result.
. "$(dirname "$0")/../harness/test.bash"
cluster_begin "$1" 3
flags=(--groups 2 --checkpoint-log-entries 16 --trailing-log-entries 1) # a node that was down needs a snapshot
for i in 1 2 3; do node_start $i "${flags[@]}"; done
eventually "$lockctl" cluster move web slow dead --to 1 || fail "the cluster does not serve"

ctl() { "$lockctl" --timeout "$patience" "$@"; }
order_of() {
	ctl why "$1" --json |
		jq -r '[(.value // "-") + (if .recalled then "!" else "" end), .waiters[].value] | join(" ")'
}
order_is() { [ "$(order_of "$1")" = "$2" ]; }
# await_order NAME "HOLDER WAITER…": the holder is "-" if there is none, and ends with "!" if it has been recalled.
await_order() { eventually order_is "$@" || fail "$1: '$(order_of "$1")' instead of '$2'"; }

# candidate NAME VALUE EXPECTED_ORDER [OPTION…]: its service appends the value to $folder/NAME.started.
candidate() {
	"$lockctl" campaign "$1" "$2" --forever "${@:4}" -- \
		sh -c "echo $2 >>'$folder/$1.started'; exec sleep 3600" 2>>"$folder/candidates" &
	await_order "$1" "$3"
}
started_are() { [ "$(xargs <"$folder/$1.started")" = "$2" ]; }
await_started() { eventually started_are "$@" || fail "$1: '$(xargs <"$folder/$1.started")' started instead of '$2'"; }

# hold NAME: a holder that ignores recalls, and so takes as long to stop as the test needs.
hold() { token=$(ctl lease acquire "$1" old --ttl 1h) || fail "no lease on $1"; }

# begin_switchover NAME VALUE, and end_switchover VALUE STATUS MESSAGE
declare -A switchovers
begin_switchover() {
	ctl recall "$1" --to "$2" 2>"$folder/to-$2" &
	switchovers[$2]=$!
}
end_switchover() {
	local status=0
	eventually has_ended "${switchovers[$1]}" || fail "the switchover to $1 does not end: $(cat "$folder/to-$1")"
	wait "${switchovers[$1]}" || status=$?
	[ "$status" = "$2" ] || fail "switchover to $1: exit $status instead of $2: $(cat "$folder/to-$1")"
	expect_text "$folder/to-$1" "$3"
}

expect_exit 64 ctl recall web --to ''
expect_exit 64 ctl recall web --wait 1s
expect_exit 64 ctl recall web --json
expect_exit 1 ctl recall web --to a

# Neither a refusal nor a switchover to the leader recalls it.
candidate web a 'a'
candidate web b 'a b'
candidate web c 'a b c'
candidate web b 'a b c b'
expect_exit 1 ctl recall web --to b
expect_text "$folder/err" "several waiters have the value 'b'"
kill $!
expect_exit 1 ctl recall web --to d
expect_text "$folder/err" "no waiter has the value 'd'"
expect_exit 0 ctl recall web --to a
expect_text "$folder/err" "'a' already holds"
await_order web 'a b c'
await_started web a
completes() { [ "$("$lockctl" complete -- recall web --to '' | xargs)" = 'b c' ]; }
eventually completes || fail "the completion does not offer the waiters"

# Only the targets start the service, and all candidates remain.
expect_exit 0 ctl recall web --to c --json
[ "$(jq -r .value "$folder/out")" = c ] || fail "another holder: $(cat "$folder/out")"
await_order web 'c b a'
await_started web 'a c'
expect_exit 0 ctl recall web --to a
await_order web 'a b c'
await_started web 'a c a'
eventually grep -E 'event=audit .* did=switchover lock="web" token=[0-9]+ to="c"' "$folder"/node*.log ||
	fail "no audit record"

# A plain recall reports a missing standby.
hold slow
expect_exit 0 ctl recall slow
expect_text "$folder/err" 'no standby'
[ ! -s "$folder/out" ] || fail "recall has printed: $(cat "$folder/out")"
expect_exit 1 ctl recall slow --to old
expect_text "$folder/err" 'already been recalled'

# A switchover outlasts its wait, and a later one replaces it.
candidate slow a 'old! a' --ttl 1m
candidate slow b 'old! a b' --ttl 1m
candidate slow c 'old! a b c' --ttl 1m
expect_exit 75 ctl recall slow --to c --wait 200ms
await_order slow 'old! c a b'
begin_switchover slow b
await_order slow 'old! b a c'
node_kill 3 KILL
begin_switchover slow c
end_switchover b 1 'later switchover'

# The order survives a slot move, a snapshot, a restart of every node and a cooldown.
expect_exit 0 ctl cluster move slow --to 2
for _ in {1..40}; do expect_exit 0 ctl lease renew slow "$token"; done
node_start 3 "${flags[@]}"
for i in 1 2; do
	node_kill $i KILL
	node_start $i "${flags[@]}"
done
eventually states_agree 3 || fail "the states differ: $(ctl status --json)"
expect_exit 0 ctl lease release slow "$token" --cooldown 1h
await_order slow '- c a b'
expect_exit 0 ctl wake slow
end_switchover c 0 "'c' holds the lock"
await_started slow c

# The target is a lease by name.
hold leased
candidate leased a 'old a'
ctl lease acquire leased b --ttl 1h >/dev/null &
await_order leased 'old a b'
begin_switchover leased b
await_order leased 'old! b a'
expect_exit 0 ctl lease release leased "$token"
end_switchover b 0 "'b' holds the lock"

# A dead target is granted the lock, which is not a success. Nor is its longer lease under another Raft leader.
hold dead
candidate dead a 'old a'
candidate dead b 'old a b' --ttl 10m
kill -KILL $!
begin_switchover dead b
await_order dead 'old! b a'
expect_exit 0 ctl lease release dead "$token"
for disturbance in 'transfer 1' 'transfer 2' 'move dead --to 2'; do
	read -ra words <<<"$disturbance"
	eventually ctl cluster "${words[@]}" || fail "no $disturbance"
	expect_exit 75 ctl recall dead --to b --wait 500ms
	expect_text "$folder/err" 'renew its lease'
done
expect_exit 0 ctl revoke dead --now
end_switchover b 1 "the switchover to 'b' failed"
await_started dead a

# A holder that has died after a renewal is no success either.
candidate killed a 'a'
expect_exit 0 ctl recall killed --to a
kill -KILL $!
expect_exit 1 ctl recall killed --to a

expect_exit 0 ctl rule set anybody all
expect_exit 0 ctl rule set anybody see,lock web
expect_exit 77 ctl recall web --to b
expect_exit 1 ctl rule test me revoke web
for permission in revoke break; do
	expect_exit 0 ctl rule set anybody "see,$permission" web
	expect_exit 0 ctl rule test me revoke,break web
	[ "$(ctl rule ls --json | jq -r '.. | objects | select(.prefix == "web") | .rights')" = see,break ] ||
		fail "the permission $permission is not shown as break"
done
echo ok

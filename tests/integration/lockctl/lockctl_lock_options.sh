#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# lockctl_lock_options.sh BUILD: checks lockctl with shared locks, semaphores, multi-lock requests, cooldowns, recalls
# and revocations, and the verbs that report on them.
. "$(dirname "$0")/../harness/topology_setup.bash"
setup_begin "$1" 3
for i in 1 2 3; do node_start $i; done
cluster_wait_leader >/dev/null || fail "no leader"
eventually "$lockctl" lock ready --shared -- true || fail "the cluster does not come to know such requests"
is_held() { "$lockctl" show "$1"; }

# A multi-lock request accepts its names in any order.
expect_exit 0 "$lockctl" lock b a -- sh -c 'echo "$LOCKD_TOKENS"; test "${LOCKD_TOKENS%%"
"*}" = "b $LOCKD_TOKEN"'
expect_text "$folder/out" '^a [0-9]+$'
expect_exit 64 "$lockctl" lock a make all
expect_text "$folder/err" 'put -- before the command'
expect_exit 64 "$lockctl" lock a a -- true

# Shared locks and semaphores.
"$lockctl" lock shared --shared -- sleep 600 &
"$lockctl" lock pool --permits 2/3 -- sleep 600 &
eventually is_held shared && eventually is_held pool || fail "not held"
expect_exit 0 "$lockctl" lock shared --shared --try -- true
expect_exit 75 "$lockctl" lock shared --try -- true
expect_exit 0 "$lockctl" lock pool --permits 1/3 --try -- true
expect_exit 75 "$lockctl" lock pool --permits 2/3 --try -- true
expect_exit 64 "$lockctl" lock pool --permits 4/3 -- true
expect_exit 0 "$lockctl" why pool
expect_text "$folder/out" '2 of 3 permits'
! grep -q 'blocks the queue' "$folder/out" || fail "why reports a waiter: $(cat "$folder/out")"

# `why` explains why free permits and a shared lock are not granted.
"$lockctl" lock pool --permits 1/4 -- true &
eventually sh -c "'$lockctl' why pool | grep -q 'blocks the queue: .* a size other than 3'" || fail "$("$lockctl" why pool)"
kill $!
wait $!
for id in first second; do expect_exit 0 "$lockctl" lease acquire readers --shared --request-id $id --ttl 1h; done
expect_exit 0 "$lockctl" lease release readers "$(<"$folder/out")" --request-id second --cooldown 1h
expect_exit 0 "$lockctl" why readers
expect_text "$folder/out" '^  in cooldown or lock-delay for another'
expect_exit 0 "$lockctl" lease release readers --request-id first
expect_exit 0 "$lockctl" wake readers

# Each holder of a semaphore has its own token. A recall applies to one holder, and says so.
"$lockctl" lock pool --permits 1/3 --label second >"$folder/second" &
second=$!
eventually grep -q '^pool ' "$folder/second" || fail "the second holder has no permit"
token=$(cut -d ' ' -f 2 "$folder/second")
expect_exit 0 "$lockctl" check pool "$token"
expect_exit 0 "$lockctl" check pool "$("$lockctl" show pool --json | jq -r .token)"
expect_exit 1 "$lockctl" check pool $((token + 1))
expect_text "$folder/err" 'none of the 2 holders has this token'
for verb in show why; do
	[ "$("$lockctl" $verb pool --json | jq -r '.holders[] | select(.label == "second") | .token')" = "$token" ] ||
		fail "$verb does not report the token of the second holder"
done
expect_exit 0 "$lockctl" recall pool
expect_text "$folder/err" "only the first of the semaphore's 2 holders"
kill $second
wait $second
expect_exit 1 "$lockctl" check pool "$token"

# `why` marks a revoked holder that has not released yet, also if the lock has several holders.
holders=()
for i in 0 1; do
	"$lockctl" lock pair --permits 1/2 --ttl 10m >"$folder/pair$i" &
	holders+=($!)
	eventually grep -q '^pair ' "$folder/pair$i" || fail "holder $i has no permit"
done
freeze "${holders[@]}"
expect_exit 0 "$lockctl" revoke pair
expect_exit 0 "$lockctl" why pair
expect_text "$folder/out" 'renewal blocked'
[ "$(grep -c 'renewal blocked' "$folder/out")" -eq 1 ] || fail "both holders are marked: $(cat "$folder/out")"
kill -9 "${holders[@]}"

# `why` names the lock that the first of several holders is waiting for. A slot move can reorder the holders.
if [ "$setup" != moving ]; then
	"$lockctl" lock '{w}b' -- sleep 600 &
	holders=($!)
	eventually is_held '{w}b' || fail "{w}b is not held"
	"$lockctl" lock '{w}a' '{w}b' --shared -- true &
	holders+=($!)
	eventually is_held '{w}a' || fail "{w}a is not held"
	expect_exit 0 "$lockctl" lock '{w}a' --shared -- "$lockctl" why '{w}a'
	expect_text "$folder/out" 'waiting for \{w\}b'
	kill "${holders[@]}"
fi

# With --once-per, the first holder runs the command and starts the cooldown even if it fails. The waiter does not run
# it.
"$lockctl" lock nightly --once-per 1h -- sh -c "echo ran >>$folder/ran; until [ -e $folder/end ]; do sleep 0.05; done; exit 3" &
first=$!
eventually is_held nightly || fail "nightly is not held"
"$lockctl" lock nightly --once-per 1h -E 9 -- sh -c "echo ran >>$folder/ran" 2>/dev/null &
second=$!
eventually sh -c "'$lockctl' show nightly --json | jq -e '.waiting == 1'" || fail "the second host does not wait"
touch "$folder/end"
wait $first; [ $? -eq 3 ] || fail "the command's status is lost"
wait $second; [ $? -eq 9 ] || fail "who waited did not hear that the lock rests"
[ "$(cat "$folder/ran")" = ran ] || fail "it ran more than once"
expect_exit 0 "$lockctl" why nightly
expect_text "$folder/out" 'is in cooldown'
expect_exit 1 "$lockctl" check nightly 1
expect_text "$folder/err" 'nightly: not held'
expect_exit 0 "$lockctl" wake nightly
expect_exit 1 "$lockctl" wake nightly
expect_exit 0 "$lockctl" lock nightly --try -- true
# A holder that releases after `revoke` starts the cooldown. After `revoke --now`, it can no longer do so.
for how in "75 revoke" "0 revoke --now"; do
	read -r expected verb <<<"$how"
	"$lockctl" lock "revoked$expected" --once-per 1h -- sh -c "touch $folder/job$expected; exec sleep 600" 2>/dev/null &
	eventually test -e "$folder/job$expected" || fail "the job has not started"
	# shellcheck disable=SC2086 # The variable holds several arguments.
	expect_exit 0 "$lockctl" $verb "revoked$expected"
	wait $!
	expect_exit "$expected" "$lockctl" lock "revoked$expected" --try -- true
done
# No cooldown starts if the command cannot be executed or the holder is killed.
expect_exit 127 "$lockctl" lock nightly --once-per 1h -- /nonexistent
expect_exit 0 "$lockctl" lock nightly --try -- true
die_holding nightly --once-per 1h
# A lock-delay is the opposite: it starts after the holder is killed, but not after a release.
expect_exit 0 "$lockctl" lock delayed --delay 1h -- true
die_holding delayed --delay 1h
expect_exit 0 "$lockctl" lock nightly --wait $patience -- true
eventually sh -c "'$lockctl' why delayed | grep -q 'is in cooldown'" || fail "no delay: $("$lockctl" why delayed)"
expect_exit 75 "$lockctl" lock delayed --try -- true

# The value of a candidate is visible while it waits.
"$lockctl" campaign service 10.0.0.1:5432 &
leader=$!
eventually is_held service || fail "nobody leads"
"$lockctl" campaign service 10.0.0.2:5432 &
standby=$!
eventually sh -c "'$lockctl' why service | grep -q '1. in the queue: .* 10.0.0.2:5432'" || fail "$("$lockctl" why service)"
kill $leader $standby

# Recall, revocation, max-hold and session termination.
# Compares the latest events of deploy, the oldest first, as EVENT:CAUSE:REVOKED.
expect_events() {
	events() { "$lockctl" history deploy --json --count $# | jq -r '[.history[] | "\(.event):\(.cause):\(.revoked)"] | reverse | join(" ")'; }
	[ "$(events "$@")" = "$*" ] || fail "expected $*, got $(events "$@")"
}
for how in recall revoke "revoke --now"; do
	"$lockctl" lock deploy --label "job $how" -- sleep 600 2>"$folder/deploy" &
	eventually is_held deploy || fail "deploy is not held"
	# shellcheck disable=SC2086 # The variable holds several arguments.
	expect_exit 0 "$lockctl" $how deploy
	wait $!; [ $? -eq 79 ] || fail "$how: $(cat "$folder/deploy")"
	expect_text "$folder/deploy" 'stopping sleep'
	case $how in
	recall) expect_events granted:null:false recalled:null:false released:recalled:false ;;
	revoke) expect_events granted:null:false recalled:revoked:true released:revoked:true ;;
	*) expect_events granted:null:false broken:revoked:true ;;
	esac
	expect_exit 0 "$lockctl" history deploy --json
	jq -e --arg job "job $how" --argjson pid "${TEST_PROCESS_1:-$!}" '.history[0] | .label == $job and .pid == $pid and
		(.time | sub("[.][0-9]{3}Z$"; "Z") | now - fromdate | . >= 0 and . < 120)' "$folder/out" >/dev/null || fail "$(cat "$folder/out")"
done
expect_exit 79 "$lockctl" lock deploy --max-hold 300ms -- sleep 60
expect_events recalled:max-hold:false released:max-hold:false
# A revocation after a recall has its own event, and the holder's end differs from a crash.
expect_exit 0 "$lockctl" lease acquire deploy --ttl 5m --label 'a lease'
token=$(cat "$folder/out")
expect_exit 0 "$lockctl" recall deploy
expect_exit 0 "$lockctl" revoke deploy
"$lockctl" lease release deploy "$token"
expect_events recalled:null:false recalled:revoked:true released:revoked:true
expect_exit 0 "$lockctl" history deploy --count 1 && expect_text "$folder/out" ' released .*T..:..:..Z +revoked +a lease'
expect_exit 1 "$lockctl" recall deploy
"$lockctl" lock deploy >"$folder/holder" &
eventually is_held deploy || fail "deploy is not held"
freeze $!
expect_exit 0 "$lockctl" session end "$("$lockctl" show deploy --json | jq -r .holder.id)" --now
expect_events broken:session-ended:true
expect_exit 0 "$lockctl" lock deploy --try -- true
kill -9 $!

# History, token checks and watches.
expect_exit 0 "$lockctl" history deploy --json
[ "$(jq -r '[.history[].event] | .[0:3] | join(" ")' "$folder/out")" = "released granted broken" ] || fail "$(cat "$folder/out")"
expect_exit 0 "$lockctl" history deploy --output event && expect_text "$folder/out" '^broken'
expect_exit 0 "$lockctl" history deploy && expect_text "$folder/out" ' revoked '
expect_exit 0 "$lockctl" lock checked -- sh -c "$lockctl check checked \$LOCKD_TOKEN"
expect_exit 1 "$lockctl" lock checked -- "$lockctl" check checked 1
"$lockctl" watch seen/ >"$folder/seen" &
watch=$!
# A cursor from before the start of the watch has the position 0 for some Raft group, and resumes with a gap.
has_started() { "$lockctl" lock seen/probe -- true && grep -Eq '^([1-9a-f][0-9a-f]*-?)+ ' "$folder/seen"; }
eventually has_started || fail "the watch does not start"
expect_exit 0 "$lockctl" lock seen/x -- true
eventually grep -q ' released seen/x ' "$folder/seen" || fail "the watch misses the release"
kill $watch
expect_text "$folder/seen" '^[0-9a-f]+(-[0-9a-f]+)* granted seen/x [0-9]+ '
expect_exit 0 "$lockctl" watch seen/x --resume "$(awk '/ granted seen\/x / {print $1}' "$folder/seen")" --count 1
expect_text "$folder/out" '^[0-9a-f]+(-[0-9a-f]+)* released seen/x '
setup_verify

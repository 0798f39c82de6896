#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# waits_and_results.sh BUILD: checks that lockctl explains a wait on a terminal, and states the result of an operation.
. "$(dirname "$0")/../harness/test.bash"
command -v script >/dev/null || { echo "skipped: script(1) is missing"; exit 77; }
cluster_begin "$1" 1
node_start 1
eventually "$lockctl" lock first -- true || fail "the cluster does not serve"

# on_terminal LOG ARGUMENTS: runs lockctl in the background, and collects its output in $folder/LOG.
waiters=()
on_terminal() {
	SHELL=/bin/sh script -qefc "exec '$lockctl' $2" /dev/null </dev/null >"$folder/$1" 2>&1 &
	waiters+=($!)
}
expect_shown() { eventually grep -qE -- "$2" "$folder/$1" || fail "no match for '$2' in: $(cat "$folder/$1")"; }
has_waiters() { [ "$("$lockctl" why "$1" --json | jq .waiting)" = "$2" ]; }
await_waiters() { eventually has_waiters "$@" || fail "$1 does not get $2 waiters"; }

token=$("$lockctl" lease acquire deploy --ttl 15m --label pipeline) || fail "no lease"
"$lockctl" lock deploy --ttl 5m -- true >"$folder/piped" 2>&1 &
waiters+=($!)
await_waiters deploy 1
on_terminal quiet 'lock deploy --ttl 5m -q -- true'
await_waiters deploy 2
on_terminal several 'lock another deploy --ttl 5m -- true'
await_waiters deploy 3
on_terminal campaign 'campaign deploy me --ttl 5m -- true'
await_waiters deploy 4
on_terminal lease 'lease acquire deploy --ttl 5m'
expect_exit 0 "$lockctl" lock 'night ly' --once-per 20h -- true
on_terminal cooldown "lock 'night ly' -w 10m --ttl 5m -- true"
expect_shown several 'lock: deploy: waiting \(position 3 of [345] in the queue\); held for .* by .*, lease \(pipeline\)'
expect_shown campaign 'campaign: deploy: waiting \(position 4 of [45] '
expect_shown lease 'lease acquire: deploy: waiting \(position 5 of 5 '
expect_shown cooldown "waiting for a cooldown .* ends in (19h|20h).*: lockctl wake 'night ly'"
expect_exit 75 "$lockctl" lock 'night ly' --once-per 20h -- true
expect_text "$folder/err" 'is in cooldown'
# expect_reason PATTERN ARGUMENTS: lockctl omits the reason of a refusal if it cannot read the lock within 1 s.
expect_reason() {
	local begun
	begun=$(now_ms)
	SHELL=/bin/sh script -qefc "exec '$lockctl' $2" /dev/null </dev/null >"$folder/reason" 2>&1
	if [ $(($(now_ms) - begun)) -ge 1000 ] && ! grep -qE -- "$1" "$folder/reason"; then
		echo "skipped: the reason in \"lockctl $2\", because the command took more than 1 s"
	else
		expect_text "$folder/reason" "$1"
	fi
}
expect_reason 'is in cooldown or lock-delay for another (19h|20h)' "lock 'night ly' --try -- true"
expect_reason 'wait ended, and .* for another (19h|20h)' "lock 'night ly' -w 200ms -- true"
expect_reason 'wait ended, and .* for another (19h|20h)' "lease acquire 'night ly' -w 200ms"
expect_exit 0 "$lockctl" wake 'night ly'
[ ! -s "$folder/err" ] || fail "wake writes to a pipe: $(cat "$folder/err")"

expect_exit 0 "$lockctl" revoke deploy
expect_text "$folder/err" 'revoked, but still held until .* expires in about 1[0-5]m.*--now'
[ ! -s "$folder/out" ] || fail "revoke writes to standard output"
expect_exit 0 "$lockctl" lease release deploy "$token"
for waiter in "${waiters[@]}"; do wait "$waiter" || fail "a waiter has failed"; done
[ ! -s "$folder/piped" ] && [ ! -s "$folder/quiet" ] || fail "unwanted output: $(cat "$folder/piped" "$folder/quiet")"

# Requests with another semaphore size wait. --timeout does not end that wait, and causes one warning.
"$lockctl" lock pool --permits 2/5 --ttl 5m >/dev/null &
holder=$!
eventually "$lockctl" show pool || fail "the semaphore is not held"
waiters=()
on_terminal size 'lock pool --permits 1/4 --ttl 5m -- true'
"$lockctl" lock pool --timeout 5 --ttl 5m -- true 2>"$folder/lock-timeout" &
waiters+=($!)
"$lockctl" lease acquire pool --timeout=5 >/dev/null 2>"$folder/lease-timeout" &
lease_waiter=$!
expect_shown size 'waiting .*the semaphore has size 5, not 4'
expect_reason "wait ended .*held by .*size 5, not 4.*'lockctl why'" 'lock pool --permits 1/4 -w 200ms -- true'
expect_shown lock-timeout 'did you mean: lockctl lock pool --wait 5 --ttl 5m -- true$'
expect_shown lease-timeout "did you mean: lockctl lease acquire pool '--wait=5'\$"
kill "$lease_waiter"
wait "$lease_waiter"
kill "$holder"
for waiter in "$holder" "${waiters[@]}"; do wait "$waiter" || fail "a client of the semaphore has failed"; done
[ "$(cat "$folder/lock-timeout" "$folder/lease-timeout" | grep -c warning)" = 2 ] || fail "a warning is repeated"

on_terminal groups 'cluster groups'
expect_shown groups 'LOCKS counts a lock once per holder'
expect_exit 0 "$lockctl" cluster groups
! grep -q 'LOCKS counts' "$folder/out" || fail "the footnote goes to a pipe"
expect_exit 64 "$lockctl" ls --endpoints "http://$LOCKD_ENDPOINTS"
expect_text "$folder/err" 'omit the scheme'
expect_exit 64 env LOCKD_ENDPOINTS="$LOCKD_ENDPOINTS"$'\r' "$lockctl" ls
expect_text "$folder/err" 'LOCKD_ENDPOINTS .* ends with a carriage return'
expect_exit 64 env LOCKD_ENDPOINTS="$LOCKD_ENDPOINTS # nodes" "$bin/web/lockd-web" --check-config
expect_text "$folder/err" 'invalid endpoints .* includes a comment'

# A job that outlasts its period leaves no cooldown.
"$lockctl" lock overlong --ttl 5m --once-per 1s -- sh -c "sleep 1.1; until [ -e '$folder/finish' ]; do sleep 0.1; done" &
eventually "$lockctl" show overlong || fail "the job does not start"
"$lockctl" lock overlong --ttl 5m --once-per 1s -- true 2>"$folder/skipped" &
waiter=$!
await_waiters overlong 1
touch "$folder/finish"
wait "$waiter" && fail "the job has run twice"
expect_text "$folder/skipped" 'skipped, because another client has just run the job'

"$lockctl" lock deploy --ttl 5m -- true 2>"$folder/ended" &
waiter=$!
await_waiters deploy 1
freeze $waiter # only the cluster can remove it from the queue
session=$("$lockctl" why deploy --json | jq -r '.waiters[0].session')
expect_exit 0 "$lockctl" session end "$session"
expect_text "$folder/err" 'keeps its locks until its lease expires.*--now'
expect_exit 0 "$lockctl" show deploy --json
jq -e '.waiting == 0' "$folder/out" >/dev/null || fail "the session is still in the queue"
thaw $waiter
wait "$waiter" && fail "the wait has succeeded"
expect_text "$folder/ended" "with 'lockctl session end'"

node_kill 1
waiters=()
on_terminal outage 'lock deploy --wait 2m -- true'
on_terminal health 'health --wait 2m'
expect_shown outage 'lock: deploy: waiting for the cluster to respond'
expect_shown health 'health: waiting up to 2m.* for a healthy cluster'
node_start 1
eventually "$lockctl" revoke deploy --now || fail "the cluster does not return"
for waiter in "${waiters[@]}"; do wait "$waiter" || fail "a waiter has failed after the outage"; done
echo ok

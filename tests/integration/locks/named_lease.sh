#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# named_lease.sh BUILD: checks leases by name, with a separate lockctl process for every step.
. "$(dirname "$0")/../harness/topology_setup.bash"
setup_begin "$1" 3
for i in 1 2 3; do node_start $i; done
cluster_wait_leader >/dev/null || fail "no leader"

has_waiters() { [ "$("$lockctl" show "$1" --json | jq .waiting)" = "$2" ]; }
is_free() { ! "$lockctl" show "$1" >/dev/null 2>&1; }
# prints PATTERN ARGUMENT...: callers repeat this, because `session ls` omits a lease while its slot is moving.
prints() { "$lockctl" "${@:2}" >"$folder/out" && grep -qE "$1" "$folder/out"; }
acquire() {
	expect_exit 0 "$lockctl" lease acquire "$@"
	token=$(cat "$folder/out")
}
eventually "$lockctl" lock first -- true || fail "the cluster does not serve"

# A lease excludes sessions and other leases, carries a value, and survives the loss of the Raft leader.
acquire deploy 10.0.0.7:80 --ttl 10m
first=$token
expect_exit 75 "$lockctl" lock deploy --try -- true
expect_text "$folder/err" 'held by [^,]*, lease, for '
for verb in 'show deploy' 'why deploy' 'history deploy' ls 'session ls'; do
	read -ra words <<<"$verb"
	eventually prints '\blease\b' "${words[@]}" || fail "$verb shows no lease: $(cat "$folder/out")"
	! grep -E "pid 0|\(lease\)|$(hostname) +0 " "$folder/out" || fail "$verb gives a lease a pid"
	eventually prints '"pid": ?0\b' "${words[@]}" --json || fail "$verb --json shows no lease: $(cat "$folder/out")"
done
expect_exit 75 "$lockctl" lease acquire deploy --try
expect_exit 3 "$lockctl" lease acquire deploy --wait 200ms -q -E 3
[ ! -s "$folder/err" ] || fail "-q prints $(cat "$folder/err")"
has_waiters deploy 0 || fail "a request stays in the queue after its wait has expired"
expect_exit 0 "$lockctl" leader deploy
expect_text "$folder/out" 10.0.0.7:80
expect_exit 70 "$lockctl" resign deploy
expect_text "$folder/err" "holds a lease by name"
setup_await_move
leader=$(cluster_wait_leader)
node_kill "$leader"
expect_exit 0 "$lockctl" lease renew deploy "$first" --json --timeout $patience
jq -e --arg token "$first" '.token == $token and .ttl_ms == 600000 and .lease_ms > 300000 and .lease_ms < 600000 and
	.recalled == false' "$folder/out" >/dev/null || fail "the renewal reports $(cat "$folder/out")"
node_start "$leader"
expect_exit 79 "$lockctl" lease renew deploy $((first + 1))
expect_exit 79 "$lockctl" lease release deploy $((first + 1))

# Leases and sessions share one queue. A waiting lease outlasts its TTL, and an interrupted one leaves the queue.
"$lockctl" lease acquire deploy --ttl 3s >"$folder/second" &
second=$!
eventually has_waiters deploy 1 || fail "the lease does not wait"
"$lockctl" lock deploy -- printenv LOCKD_TOKEN >"$folder/third" &
third=$!
eventually has_waiters deploy 2 || fail "the session does not wait"
"$lockctl" lease acquire deploy --ttl 1h &
interrupted=$!
eventually has_waiters deploy 3 || fail "the second lease does not wait"
kill $interrupted
wait $interrupted
[ $? -eq 143 ] || fail "SIGTERM does not end lease acquire"
has_waiters deploy 2 || fail "the interrupted request stays in the queue"
sleep 4
expect_exit 0 "$lockctl" lease release deploy "$first"
wait $second || fail "the waiting lease is not granted"
# The second lease is never renewed, so the session gets the lock after its TTL.
wait $third || fail "the session is not granted the lock"
[ "$(cat "$folder/second")" -gt "$first" ] || fail "the token does not increase"
[ "$(cat "$folder/third")" -gt "$(cat "$folder/second")" ] || fail "the session has overtaken the lease"
expect_exit 79 "$lockctl" lease renew deploy "$(cat "$folder/second")"
expect_text "$folder/err" "no lease holds this lock"

expect_exit 64 "$lockctl" lease acquire deploy -- make

# The token of a session's lock is not a lease.
# shellcheck disable=SC2016 # the command expands the token
expect_exit 79 "$lockctl" lock native -- sh -c '"$0" lease release native "$LOCKD_TOKEN"' "$lockctl"

# Recall, revocation and cooldown.
acquire job --ttl 10m
expect_exit 0 "$lockctl" recall job
expect_exit 0 "$lockctl" lease renew job "$token"
expect_text "$folder/err" "has been recalled"
expect_exit 0 "$lockctl" revoke job --now
expect_exit 79 "$lockctl" lease renew job "$token"
acquire job --ttl 10m
expect_exit 0 "$lockctl" lease release job "$token" --cooldown 1h
expect_exit 75 "$lockctl" lease acquire job --try
expect_text "$folder/err" cooldown

# A request ID finds the same grant, and releases it in place of the token.
acquire by-id --ttl 10m --request-id 'run 1'
expect_exit 0 "$lockctl" lease acquire by-id --try --request-id 'run 1'
expect_text "$folder/out" "^$token$"
expect_exit 75 "$lockctl" lease acquire by-id --try --request-id 'run 2'
expect_exit 0 "$lockctl" lease release by-id --request-id 'run 2'
expect_exit 64 "$lockctl" lease release by-id
expect_exit 64 "$lockctl" lease release by-id --request-id ''
expect_exit 79 "$lockctl" lease release by-id "$token" --request-id 'run 2'
"$lockctl" lease acquire by-id --request-id 'run 3' 2>/dev/null &
withdrawn=$!
eventually has_waiters by-id 1 || fail "the request does not wait"
expect_exit 0 "$lockctl" lease release by-id --request-id 'run 3'
expect_exit 75 wait $withdrawn
expect_exit 0 "$lockctl" lease renew by-id "$token"
expect_exit 0 "$lockctl" lease release by-id --request-id 'run 1'
is_free by-id || fail "the request ID does not release the lease"

# A renewal changes the TTL and the value, and keeps the token.
acquire changed first --ttl 10m
expect_exit 0 "$lockctl" lease renew changed "$token" --ttl 2h --value second --json
"$lockctl" show changed --json | jq -e --arg token "$token" --slurpfile lease "$folder/out" '.token == $token and
	.value == "second" and (.holders[0] | .ttl_ms == 7200000 and .ttl_version == $lease[0].ttl_version and
	.ttl_version > 0)' >/dev/null || fail "after the change: $("$lockctl" show changed --json)"
expect_exit 0 "$lockctl" lease renew changed "$token" --ttl 3s
eventually is_free changed || fail "the shorter TTL does not apply"

# Shared leases and permits coexist with sessions, and survive a slot move.
expect_exit 64 "$lockctl" lease acquire read --shared
acquire read --shared --ttl 10m --request-id a
read_token=$token
acquire read --shared --ttl 10m --request-id b
[ "$token" = "$read_token" ] || fail "the readers have different tokens"
acquire pool --permits 1/3 --ttl 10m
acquire pool --permits 1/3 --ttl 10m
setup_await_move
expect_exit 0 "$lockctl" lock read --shared --try -- true
expect_exit 75 "$lockctl" lock read --try -- true
expect_exit 70 "$lockctl" lease acquire read --request-id a
expect_text "$folder/err" "in another mode"
expect_exit 70 "$lockctl" lease release read "$read_token"
expect_text "$folder/err" "request ID"
expect_exit 0 "$lockctl" lease renew read "$read_token" --request-id b --ttl 20m
expect_exit 0 "$lockctl" lease release read "$read_token" --request-id a
expect_exit 79 "$lockctl" lease run read "$read_token" --request-id a -- true
expect_exit 0 "$lockctl" lease run read "$read_token" --request-id b -- true
expect_exit 0 "$lockctl" lease renew read "$read_token" --request-id b --ttl 3s
eventually is_free read || fail "the last reader does not expire"
expect_exit 0 "$lockctl" lock pool --permits 1/3 --try -- true
expect_exit 75 "$lockctl" lease acquire pool --permits 2/3 --try
expect_exit 0 "$lockctl" lease release pool "$token"
expect_exit 0 "$lockctl" lock pool --permits 2/3 --try -- true
expect_exit 0 "$lockctl" revoke pool --now

# A token that cannot be printed leaves no lease behind.
"$lockctl" lease acquire unseen --ttl 1h >/dev/full 2>"$folder/err" && fail "a full output counts as success"
is_free unseen || fail "the lease stays although its token was not printed"
no_sessions() { [ "$("$lockctl" session ls --json | jq '[.sessions[] | select(.label == "lease")] | length')" = 0 ]; }
eventually no_sessions || fail "a lease has outlived its lock: $("$lockctl" session ls)"
setup_verify

#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# lease_run.sh BUILD: checks that `lockctl lease run` keeps a lease alive, and stops its command when the lease ends.
. "$(dirname "$0")/../harness/test.bash"
cluster_begin "$1" 1
node_start 1
eventually "$lockctl" lock first -- true || fail "the cluster does not serve"

acquire() { token=$("$lockctl" lease acquire "$1" --ttl "$2") || fail "no lease on $1"; }
# start NAME ACTION [OPTION…]: runs a step that never ends by itself, and that does ACTION on SIGTERM.
start() {
	local name=$1 action=$2
	shift 2
	"$lockctl" lease run "$name" "$token" "$@" -- \
		sh -c "trap '$action' TERM; echo \$\$ >'$folder/$name.pid'; while :; do sleep 0.1; done" 2>"$folder/$name.err" &
	runner=$!
	eventually test -s "$folder/$name.pid" || fail "the step does not start: $(cat "$folder/$name.err")"
}
# expect_stopped NAME MESSAGE
expect_stopped() {
	local status=0
	wait "$runner" || status=$?
	[ "$status" = 79 ] || fail "$1: exit $status instead of 79: $(cat "$folder/$1.err")"
	has_ended "$(cat "$folder/$1.pid")" || fail "$1: the step is still running"
	expect_text "$folder/$1.err" "$2"
}

# The command gets the token and determines the exit status. The lease stays held.
acquire job 10m
# shellcheck disable=SC2016 # the command's shell expands the variables
expect_exit 3 "$lockctl" lease run job "$token" -- sh -c 'echo "$LOCKD_LOCK $LOCKD_TOKEN"; exit 3'
expect_text "$folder/out" "^job $token\$"
expect_exit 0 "$lockctl" check job "$token"
expect_exit 127 "$lockctl" lease run job "$token" -- "$folder/missing"
expect_exit 127 "$lockctl" lease run job "$token" -- 'echo hi'
expect_text "$folder/err" 'put sh -c before it'
expect_exit 64 "$lockctl" lease run job "$token"
expect_exit 0 "$lockctl" lease run job "$token" --kill-after 1m -- true
expect_exit 64 "$lockctl" lease run job "$token" --kill-after 4m -- touch "$folder/ran"
expect_text "$folder/err" 'a third of the lease'
expect_exit 64 "$lockctl" lease run job "$token" -- "$lockctl" set-value new
expect_text "$folder/err" 'lease renew .* --value'
expect_exit 79 "$lockctl" lease run job "$((token + 1))" -- touch "$folder/ran"

# The warning about the margin depends on the TTL that the cluster reports.
margin_token=$("$lockctl" lease acquire margin --ttl 14s) || fail "no lease on margin"
expect_exit 0 "$lockctl" lease run margin "$margin_token" --kill-after 4601ms -- true
expect_text "$folder/err" 'warning: --kill-after leaves too little .* --ttl 15s or more'
for options in --kill-after=4600ms '--kill-after=4601ms --quiet'; do
	# shellcheck disable=SC2086 # several options
	expect_exit 0 "$lockctl" lease run margin "$margin_token" $options -- true
	! grep warning "$folder/err" || fail "a warning with $options"
done

# A recall or revocation stops the step, and keeps later steps from starting.
start job "touch $folder/terminated; exit" --kill-after 3m
expect_exit 0 "$lockctl" recall job
expect_stopped job 'recalled.*: stopping sh'
[ -e "$folder/terminated" ] || fail "the step got no SIGTERM"
expect_exit 79 "$lockctl" lease run job "$token" -- touch "$folder/ran"

acquire revoked 10m
start revoked '' --stop-timeout 200ms
expect_exit 0 "$lockctl" revoke revoked
expect_stopped revoked 'was revoked.*: stopping sh'
expect_exit 79 "$lockctl" lease run revoked "$token" -- touch "$folder/ran"
[ ! -e "$folder/ran" ] || fail "a refused command has run"

acquire broken 10m
start broken exit
expect_exit 0 "$lockctl" revoke broken --now
expect_stopped broken 'the lease is lost: stopping sh'

# A step fails if the lease ends just before the step does.
acquire late-break 10m
expect_exit 79 "$lockctl" lease run late-break "$token" --timeout 1m -- "$lockctl" revoke late-break --now
acquire late-revoke 10m
expect_exit 79 "$lockctl" lease run late-revoke "$token" --timeout 1m -- "$lockctl" revoke late-revoke
acquire late-release 10m
expect_exit 79 "$lockctl" lease run late-release "$token" --timeout 1m -- "$lockctl" lease release late-release "$token"

# An outage at the end of a step keeps the step's status. With --timeout, the next step waits for the cluster.
acquire outage 10m
"$lockctl" lease run outage "$token" -- \
	sh -c "touch '$folder/started'; until [ -e '$folder/finish' ]; do sleep 0.1; done" 2>"$folder/outage.err" &
runner=$!
eventually test -e "$folder/started" || fail "the step does not start: $(cat "$folder/outage.err")"
node_kill 1
touch "$folder/finish"
wait "$runner" || fail "exit $? for a step that finished under the lease: $(cat "$folder/outage.err")"
expect_text "$folder/outage.err" 'the last renewal was not confirmed; the lease can expire in [0-9]+m'
"$lockctl" lease run outage "$token" --timeout 2m -- true &
runner=$!
expect_exit 69 "$lockctl" lease run outage "$token" --timeout 200ms -- true
expect_text "$folder/err" 'not started; a longer --timeout'
expect_exit 69 "$lockctl" lease release outage "$token" --timeout 200ms
expect_text "$folder/err" 'can stay held until .* TTL .*; repeat the command'
node_start 1
wait "$runner" || fail "exit $? for a step that waited for the cluster"

# The lease outlasts a later one with the same TTL. In an outage, the step is killed although it ignores SIGTERM.
acquire long 10s
start long ''
expect_exit 0 "$lockctl" lease acquire unrenewed --ttl 10s
expect_exit 0 "$lockctl" lock unrenewed -- true
expect_exit 0 "$lockctl" check long "$token"
node_kill 1
expect_stopped long 'the lease is (about to expire|lost): stopping sh'
echo ok

#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# wait_outage.sh BUILD: --wait also ends on time if the cluster is down or frozen, and the waiter leaves nothing behind.
# shellcheck source=tests/integration/harness/test.bash
. "$(dirname "$0")/../harness/test.bash"
cluster_begin "$1" 1

# gives_up SECONDS ARGUMENT...: lockctl exits with status 69 after the wait, without adding the default --timeout.
gives_up() {
	local begun status elapsed
	begun=$(now_ms)
	"$lockctl" "${@:2}" --wait "$1s" -- true
	status=$?
	elapsed=$(($(now_ms) - begun))
	[ $status = 69 ] || fail "exit $status instead of 69: $*"
	((elapsed > $1 * 1000 - 50)) || fail "gives up after $elapsed ms: $*"
	expect_fast "$*" $elapsed $(($1 * 1000 + 3800))
}
has_waiters() { "$lockctl" show busy --json | jq -e ".waiting == $1"; }
has_sessions() { "$lockctl" session ls --json | jq -e ".sessions | length == $1"; }

gives_up 1 lock busy
gives_up 1 campaign busy value

node_start 1
"$lockctl" lock busy --ttl 5m --wait 1m >/dev/null &
eventually has_waiters 0 || fail "busy is not held"
for signal in STOP KILL; do
	waiters=()
	for command in 'lock busy' 'lock also busy' 'campaign busy value'; do
		# shellcheck disable=SC2086 # several words
		gives_up 8 $command --ttl 15s &
		waiters+=($!)
	done
	eventually has_waiters 3 || fail "the waiters do not queue"
	if [ $signal = STOP ]; then freeze "${node_pid[1]}"; else node_kill 1; fi
	for waiter in "${waiters[@]}"; do wait "$waiter" || exit 1; done
	if [ $signal = STOP ]; then thaw "${node_pid[1]}"; else node_start 1; fi
	eventually has_waiters 0 || fail "a waiter stays in the queue"
	eventually has_sessions 1 || fail "a waiter's session stays"
	expect_exit 0 "$lockctl" lock also --try -- true
done
echo ok

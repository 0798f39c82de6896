#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# election_examples.sh BUILD SOURCE LANGUAGE...: the election examples (node, go, java) compete with each other and with
# lockctl.
examples=$(realpath "$2")/examples
. "$(dirname "$0")/election_examples.bash"
languages=("${@:3}")
require "${languages[@]}"
build_programs "$1" "${languages[@]}"
election_begin "$1" 1
trap candidates_end EXIT

# Leaders append their tokens to a file without a fencing check, so the file is sorted only if no two terms overlap.
# shellcheck disable=SC2016 # The leader's shell expands the variables.
work='while echo "$LOCKD_TOKEN" >>"$LOCKD_LOCK.tokens"; do sleep 0.05; done'
is_working() { [ "$(tail -n 1 "$1.tokens")" = "$(show "$1" .token)" ]; }
await_work() {
	await_leader "$1" "$2"
	eventually is_working "$1" || fail "$2 does not pass its token on"
}
example() { (run_example "$@"); }

for language in "${languages[@]}"; do
	expect_exit 64 example "$language" only-a-name
	expect_exit 7 example "$language" 'a "b" \c' '"token":"1"' sh -c 'printenv LOCKD_LOCK; exit 7'
	[ "$(cat out)" = 'a "b" \c' ] || fail "$language changes the name to $(cat out)"
	expect_exit 1 example "$language" 'a "b" \c' value ./missing
	expect_exit 0 "$lockctl" lock 'a "b" \c' --try -- true
	LOCKD_BEARER_TOKEN=wrong expect_exit 1 example "$language" name value true
	expect_text err 'unknown bearer token'
done

# All candidates share one queue. After a recall, an example queues again; after SIGTERM, it exits.
queue=("${languages[@]/%/-1}" "${languages[0]}-2")
candidate_start lockctl shared first "$work"
await_work shared first
for i in "${!queue[@]}"; do
	candidate_start "${queue[i]%-*}" shared "${queue[i]}" "$work"
	await_waiters shared $((i + 1))
done
kill "${candidate_pid[first]}"
for candidate in "${queue[@]}"; do
	await_work shared "$candidate"
	await_waiters shared $((${#queue[@]} - 1))
	expect_exit 0 "$lockctl" recall shared
done
await_work shared "${queue[0]}"
await_waiters shared $((${#queue[@]} - 1))
candidate_start lockctl shared last "$work"
await_waiters shared ${#queue[@]}
for candidate in "${queue[@]}"; do
	await_work shared "$candidate"
	expect_text "$candidate.log" 'stopped leading: the lock was recalled'
	kill "${candidate_pid[$candidate]}"
	wait "${candidate_pid[$candidate]}" || fail "$candidate exits with status $? on SIGTERM"
	! is_leader shared "$candidate" || fail "$candidate does not release its lease on SIGTERM"
done
await_work shared last
sort -nc shared.tokens || fail "two leaders have worked at the same time"

# A candidate that is stopped while it waits withdraws its request.
for language in "${languages[@]}"; do
	candidate_start "$language" shared "$language-waiting" "$work"
	await_waiters shared 1
	kill "${candidate_pid[$language-waiting]}"
	wait "${candidate_pid[$language-waiting]}" || fail "a waiting $language candidate exits with status $? on SIGTERM"
	[ "$(show shared .waiting)" = 0 ] || fail "$language stays in the queue after SIGTERM"
done
echo ok

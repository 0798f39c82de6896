#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# event_loop_example.sh BUILD: checks that the single-threaded examples/loop.c responds to input while it waits for a
# lock and while it holds it, and that it exits when it loses its session.
. "$(dirname "$0")/../harness/topology_setup.bash"
setup_begin "$1" 1
node_start 1
cluster_wait_leader >/dev/null || fail "no leader"
$lockctl lock busy >/dev/null &
holder=$!
eventually "$lockctl" show busy || fail "busy was not acquired"

coproc "$bin/examples/loop" busy 2>"$folder/err"
loop=$COPROC_PID
# answers PATTERN: sends an empty line, and matches the reply against PATTERN.
answers() { echo >&"${COPROC[1]}" && read -r -t $patience line <&"${COPROC[0]}" && [[ $line =~ $1 ]]; }
answers '^waiting$' || fail "it says '${line:-}'"
eventually sh -c "$lockctl show busy --json | jq -e '.waiting == 1'" || fail "it does not queue"
answers '^waiting$' || fail "it says '$line' in the queue"
setup_await_move
kill $holder
eventually answers '^holding, token [0-9]+$' || fail "it does not get the lock: '$line'"
$lockctl session end "$($lockctl show busy --json | jq -r .holder.id)" --now || fail "its session cannot be ended"
wait "$loop" && fail "it goes on without its session"
expect_text "$folder/err" '^loop: busy: '
setup_verify

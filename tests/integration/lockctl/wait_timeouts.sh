#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Checks that --wait determines how long lockctl waits for a lock and for the cluster, even across a leader change.
. "$(dirname "$0")/../harness/topology_setup.bash"
setup_begin "$1" 3

# With --wait, lockctl waits for a cluster that is not up yet, beyond the default timeout of five seconds.
$lockctl lock early --wait $patience -- true 2>"$folder/early.err" &
early=$!
# A signal ends that wait, too.
$lockctl lock never --wait $patience -- true 2>"$folder/never.err" &
never=$!
sleep 6
kill -TERM $never
wait $never
code=$?
[ $code -eq 143 ] || fail "exit $code instead of 143 after SIGTERM: $(cat "$folder/never.err")"
for i in 1 2 3; do node_start $i; done
wait $early || fail "no patience with a cluster that starts late: $(cat "$folder/early.err")"

# The cluster restarts a wait timer after a leader change, but lockctl keeps its original deadline.
$lockctl lock busy >/dev/null &
holder=$!
eventually "$lockctl" show busy || fail "busy was not acquired"
$lockctl lock busy --wait 4s --timeout 1s -- true 2>"$folder/wait.err" &
waiter=$!
eventually sh -c "$lockctl show busy --json | jq -e '.waiting == 1'" || fail "the waiter does not queue"
sleep 2
expect_exit 0 "$lockctl" cluster transfer
wait $waiter
code=$?
[ $code -eq 75 ] || fail "exit $code instead of 75 after a change of leader: $(cat "$folder/wait.err")"
expect_text "$folder/wait.err" "held by .* on $(hostname), pid ${TEST_PROCESS_1:-$holder}, for "
kill $holder
wait $holder || fail "the holder ended with $?"
setup_verify

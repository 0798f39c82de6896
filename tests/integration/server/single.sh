#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# lockd on its own: a single-node cluster, SIGTERM, restart with everything kept.
. "$(dirname "$0")/../harness/test.bash"
cluster_begin "$1" 1

node_start 1
[ "$(cluster_wait_leader)" = 1 ] || fail "node 1 does not lead"

# A holder that outlives the restart of the server keeps its lock.
$lockctl lock keep --ttl 10m >"$folder/holder" 2>&1 &
holder=$!
eventually $lockctl show keep || fail "the lock was not acquired"
token=$($lockctl show keep --json | jq -r .token)
expect_exit 75 $lockctl lock keep --try -- true
# Its main thread, the one that writes its messages, the library's two, and that of ThreadSanitizer.
threads=4
! grep -q libtsan /proc/$holder/maps || threads=5
few_threads() { [ "$(grep -cx lockd-io <(cat /proc/$holder/task/*/comm))" = 1 ] && [ "$(ps -o nlwp= $holder)" -le $threads ]; }
eventually few_threads || fail "lockctl has these threads: $(cat /proc/$holder/task/*/comm)"
node_kill 1 TERM
[ $? -eq 0 ] || fail "SIGTERM did not end the node with 0"

began=$(now_ms)
node_start 1
eventually $lockctl show keep || fail "the lock is gone after the restart"
echo "served again after $(($(now_ms) - began)) ms"
[ "$($lockctl show keep --json | jq -r .token)" = "$token" ] || fail "the token changed over the restart"
kill -TERM $holder
wait $holder || true
eventually $lockctl lock keep --try -- true || fail "the lock was not released by the holder"

# The same data folder cannot be opened twice.
expect_exit 1 timeout $patience "$bin/lockd/lockd" --data "$folder/node1" --listen-client 127.0.0.1:0 --listen-peer 127.0.0.1:0
expect_text "$folder/err" 'in use'
node_kill 1 TERM || fail "exit $? on SIGTERM"

echo ok

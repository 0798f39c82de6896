#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# groups_move_stress.sh BUILD [MOVES [KILLS]]: checks the client library while slots move continuously (move_stress.c)
# and nodes are killed.
. "$(dirname "$0")/../harness/test.bash"
cluster_begin "$1" 3
for i in 1 2 3; do node_start $i; done
has_logged() { grep -q "$1" "$folder"/node*.log; }
eventually has_logged event=machine-version || fail "the cluster is not founded"

"$bin/tests/integration/move_stress" "${2:-300}" &
program=$!
eventually has_logged event=slot-arrived || fail "no slot moves"
for ((kill = 0; kill < ${3:-2}; kill++)); do
	node_kill $((1 + kill % 3))
	node_start $((1 + kill % 3))
	sleep 1
done
wait $program || fail "see above"

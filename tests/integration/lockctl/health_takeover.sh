#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# health_takeover.sh BUILD: health warns, with status 0, of a preferred voter whose late replies keep it from leading.
. "$(dirname "$0")/../harness/test.bash"
cluster_begin "$1" 3
# The pauses below must cause no election.
for i in 1 2 3; do node_start $i --election-ms-min 3000 --election-ms-max 6000; done
eventually "$lockctl" health || fail "the cluster is not healthy"
preferred=$(($(cluster_wait_leader) % 3 + 1))

warns_after_a_pause() {
	freeze "${node_pid[$preferred]}"
	sleep 0.3
	thaw "${node_pid[$preferred]}"
	sleep 0.2
	"$lockctl" health >"$folder/out" && grep "^warning: node $preferred has a higher priority.*late or lost" "$folder/out"
}
! warns_after_a_pause || fail "health warns although the priorities are equal"
expect_exit 0 "$lockctl" cluster prefer $preferred 10
eventually warns_after_a_pause || fail "health does not warn: $(cat "$folder/out")"
expect_exit 0 "$lockctl" cluster prefer $preferred 0
! warns_after_a_pause || fail "the warning outlasts the preference"
echo ok

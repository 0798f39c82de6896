#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# lock_modes.sh BUILD: runs lock_modes.c on three nodes, first without faults, then while leaders are killed with
# SIGKILL.
. "$(dirname "$0")/../harness/topology_setup.bash"
setup_begin "$1" 3
for i in 1 2 3; do node_start $i; done
eventually "$bin/cli/lockctl" lock ready --shared -- true || fail "the cluster does not start"
expect_exit 0 "$bin/tests/integration/lock_modes"

"$bin/tests/integration/lock_modes" 2>"$folder/err" &
pid=$!
kills=0
while kill -0 $pid 2>/dev/null && [ $kills -lt 3 ]; do
	leader=$(cluster_wait_leader) || fail "no leader after $kills kills"
	node_kill "$leader"
	kills=$((kills + 1))
	sleep 0.5
	node_start "$leader"
	sleep 1
done
wait $pid || fail "after $kills kills: $(cat "$folder/err")"
[ "$kills" -gt 0 ] || fail "no leader was killed"
setup_verify

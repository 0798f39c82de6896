#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# library_stress.sh BUILD: runs library_stress.c on three nodes while leadership is transferred and leaders are killed.
# STRESS_SECONDS sets the duration (default: 5). The default set-up has three groups.
: "${TEST_SETUP:=groups}"
# shellcheck source=tests/integration/harness/topology_setup.bash
. "$(dirname "$0")/../harness/topology_setup.bash"
setup_begin "$1" 3
lockctl=$bin/cli/lockctl seconds=${STRESS_SECONDS:-5} seed=$RANDOM
secured_start
# A new group accepts lock options only after its first upgrade. These names cover all groups.
eventually "$lockctl" lock ready{1..20} --shared -- true || fail "the cluster does not start"

"$bin/tests/integration/library_stress" "$seconds" "$seed" >"$folder/stress" 2>&1 &
stress=$!
end=$((SECONDS + seconds)) changes=0
while sleep 1 && [ "$SECONDS" -lt "$end" ] && kill -0 "$stress" 2>/dev/null; do
	if ((changes++ % 2)); then
		leader=$(cluster_wait_leader) || fail "no leader"
		node_kill "$leader"
		node_start "$leader"
	else
		as_admin "$lockctl" cluster transfer --timeout 2s >/dev/null 2>&1 # may fail under load
	fi
done
wait "$stress" || fail "seed $seed: $(head -n 80 "$folder/stress")
$("$lockctl" ls stress/)"
echo "$changes leader changes: $(cat "$folder/stress")"
setup_verify

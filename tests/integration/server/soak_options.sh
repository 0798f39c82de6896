#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# soak_options.sh BUILD [NODES [GROUPS [PHASES]]]: checks that no lock option or admin operation
# (soak_options_workload.c) leaks memory in a node. A warm-up fills the bounded history and caches; after that, memory
# must not grow.
. "$(dirname "$0")/../harness/test.bash"
nodes=${2:-1} groups=${3:-1} phases=${4:-1}
tolerance_bytes=$((512 * 1024)) # per group, for the retained log and the page caches; independent of PHASES
cluster_begin "$1" "$nodes"
for ((i = 1; i <= nodes; i++)); do
	mkfifo "$folder/heap$i"
	# shellcheck disable=SC2034 # used by node_start
	node_under=(env LD_PRELOAD="$bin/tests/integration/libheap-probe.so" HEAP_PROBE="$folder/heap$i")
	node_start $i --groups "$groups" --checkpoint-log-bytes 131072 --trailing-log-bytes 65536
done
eventually "$lockctl" rule set anybody all || fail "cannot set the first rule"
expect_exit 0 "$lockctl" rule set anybody all ruled/ --max-hold 1h

coproc "$bin/tests/integration/soak_options_workload" 64
workload=$COPROC_PID
run_phase() { echo >&"${COPROC[1]}" && read -r rounds <&"${COPROC[0]}"; }

# The history of each group holds 65,536 changes and 8,192 sessions, which two phases fill.
for ((phase = 0; phase < 2 * groups; phase++)); do run_phase || fail "the workload failed in the warm-up"; done
heap_is_stable() {
	local stable=0
	for ((i = 1; i <= nodes; i++)); do before[i]=$(head -n 1 "$folder/heap$i"); done
	for ((phase = 0; phase < phases; phase++)); do
		run_phase || fail "the workload failed"
		echo "heap bytes: $(head -q -n 1 "$folder"/heap* | paste -sd ' ')"
	done
	for ((i = 1; i <= nodes; i++)); do
		growth=$(($(head -n 1 "$folder/heap$i") - before[i]))
		echo "node $i: the heap grew by $growth bytes in $((phases * rounds)) rounds"
		[ $growth -le $((groups * tolerance_bytes)) ] || stable=1
	done
	return $stable
}
# A leak shows in every measurement. A checkpoint in progress or a buffer that grows after a stall shows in only one.
heap_is_stable || heap_is_stable || fail "the heap of a node keeps growing"

expect_exit 0 "$lockctl" ls --json
jq -e '.locks == []' "$folder/out" >/dev/null || fail "locks are left: $(head -n 30 "$folder/out")"
echo end >&"${COPROC[1]}"
wait "$workload" || fail "the workload exits $?"

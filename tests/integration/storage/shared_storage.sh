#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# shared_storage.sh BUILD: the disks of all nodes misbehave together, in a cluster of three Raft groups. Sessions
# and leases by name keep their locks while every sync stalls for longer than their TTL. With 500 ms per sync, the
# cluster replaces a failed leader, and the log names the slow disk.
. "$(dirname "$0")/../../web/web.bash"
. "$(dirname "$0")/../harness/strace.bash"
strace_or_skip
cluster_begin "$1" 3
trap trace_clean EXIT
for i in 1 2 3; do node_start $i --groups 3 --reserve-mib 1; done
cluster_wait_leader >/dev/null || fail "no leader"

holders=()
for i in 1 2 3 4 5 6; do
	$lockctl lock "kept-$i" --ttl 10s >/dev/null 2>"$folder/kept-$i.err" &
	holders+=($!)
done
web_start --act
for i in 7 8 9; do
	LOCKD_GATEWAYS=$url node "$(dirname "$0")/../../../examples/election/election.js" "kept-$i" value sleep 600 \
		>"$folder/kept-$i.err" 2>&1 &
	holders+=($!)
done
tokens() { $lockctl ls kept --json | jq -r '[.locks[] | "\(.name) \(.token)"] | sort | join(" ")'; }
all_are_held() { [ "$(tokens | wc -w)" -eq 18 ]; }
eventually all_are_held || fail "the locks were not acquired"
kept=$(tokens)

delay_syncs() {
	local i
	trace_begin "${node_pid[1]}" "$folder/trace" -p "${node_pid[2]}" -p "${node_pid[3]}" -e trace=fdatasync,fsync \
		-e "inject=fdatasync,fsync:delay_enter=$(($1 * 1000))"
	for i in 2 3; do eventually is_traced "${node_pid[$i]}" || fail "strace did not attach to node $i"; done
}
# Enough names to reach every group.
use_locks() {
	local i pids=() status=0
	for i in 1 2 3 4 5 6 7 8; do
		$lockctl lock "$1-$i" --try --timeout "$2" -- true 2>/dev/null &
		pids+=($!)
	done
	for i in "${pids[@]}"; do wait "$i" || status=1; done
	return $status
}

delay_syncs 600000
! use_locks stalled 13s || fail "void: locks were granted during the stall"
grep -q 'event=disk-stalled' "$folder"/node*.log || fail "void: no node has noticed the stall"
trace_end
eventually use_locks after 5s || fail "no lock is granted after the stall"
[ "$(tokens)" = "$kept" ] || fail "after the stall, $(tokens) is held instead of $kept"
for pid in "${holders[@]}"; do
	kill -0 "$pid" 2>/dev/null || fail "a holder has given up: $(cat "$folder"/kept-*.err)"
done
kill -TERM "${holders[@]}"
wait "${holders[@]}"
grep -q "warning the disk is slow.* data=$folder/node[123] write_ms=" "$folder"/node*.log ||
	fail "the log does not name the slow disk"

leader=$(cluster_wait_leader) || fail "no leader"
delay_syncs 500
began=$(now_ms)
node_kill "$leader"
has_new_leader() {
	local now
	now=$(cluster_leader)
	[ -n "$now" ] && [ "$now" != "$leader" ]
}
eventually has_new_leader || fail "no leader is elected with slow syncs"
expect_fast "an election with slow syncs" $(($(now_ms) - began)) 8000
use_locks slow 40s || fail "no lock is granted with slow syncs"
trace_end

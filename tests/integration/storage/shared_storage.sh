#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# shared_storage.sh BUILD: the disks of all nodes misbehave together, in a cluster of three Raft groups. Sessions
# and leases by name keep their locks through a leader change, and then while every sync stalls for longer than their
# TTL. With 500 ms per sync, the cluster replaces a failed leader, and the log names the slow disk.
. "$(dirname "$0")/../../web/web.bash"
cluster_begin "$1" 3
node_under=("$bin/bench/load/sync-delay" "$folder/delay-ms")
delay_syncs() { echo "$1" >"$folder/delay-ms.new" && mv "$folder/delay-ms"{.new,}; }
delay_syncs 0
flags=(--groups 3 --reserve-mib 1)
# By default, a leader steps down if a busy machine delays it for 400 ms, and no election can succeed during the stall.
[ -n "${LOCKD_TEST_TIMING:-}" ] || flags+=(--check-quorum-ms 1000 --election-ms-min 1000 --election-ms-max 1300)
secured_start "${flags[@]}"

holders=()
for i in 1 2 3 4 5 6; do
	$lockctl lock "kept-$i" --ttl 10s >/dev/null 2>"$folder/kept-$i.err" &
	holders+=($!)
done
secured_web_start
node "$(dirname "$0")/../../../bench/load/node/holders.js" "$url" 24 10000 >"$folder/service.out" 2>"$folder/service.err" \
	< <(until [ -e "$folder/report" ] || has_ended $$; do sleep 0.2; done) &
service=$!
tokens() { $lockctl ls kept --json | jq -r '[.locks[] | "\(.name) \(.token)"] | sort | join(" ")'; }
all_are_held() { [ "$(tokens | wc -w)" -eq $((2 * (6 + 24))) ]; }
eventually all_are_held || fail "the locks were not acquired"
kept=$(tokens)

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

# The writes and the slow syncs make the gateway's keep-alives reach the new leader before it has applied its log. If that
# leaves the gateway with a smaller request window, the service's jobs fill it in the stall and block the keep-alives.
leader=$(cluster_wait_leader) || fail "no leader"
delay_syncs 100
touch "$folder/go-on"
"$bin/tests/integration/pairs" 0 4 --while "$folder/go-on" --timeout-ms $((patience * 1000)) >"$folder/pairs.out" 2>&1 &
writer=$!
use_locks before "$patience" || fail "no lock is granted before the leader change"
freeze "$(<"$folder/node$leader/lock")"
sleep 0.5 # Several keep-alives become due, and are then sent to the new leader together.
node_kill "$leader"
rm "$folder/go-on"
wait "$writer" || fail "the writes have failed: $(cat "$folder/pairs.out")"
delay_syncs 0
node_start "$leader" "${flags[@]}"
sleep 5 # P17 covers disturbances that are TTL/2 apart.

delay_syncs 600000
! use_locks stalled 13s || fail "void: locks were granted during the stall"
grep -q 'event=disk-stalled' "$folder"/node*.log || fail "void: no node has noticed the stall"
delay_syncs 0
eventually use_locks after 5s || fail "no lock is granted after the stall"
held=$(tokens)
touch "$folder/report"
wait "$service" || fail "the service behind the gateway has failed: $(tail "$folder/service.err")"
expect_text "$folder/service.out" '"lost":0'
[ "$held" = "$kept" ] || fail "after the stall, $held is held instead of $kept"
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

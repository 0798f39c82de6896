#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# can_stop.sh BUILD: lockctl, the metrics and the probes agree on how many nodes can fail, while the disk of one node in
# an idle cluster is first slow and then hangs.
. "$(dirname "$0")/../harness/test.bash"
. "$(dirname "$0")/../harness/strace.bash"
strace_or_skip
cluster_begin "$1" 3
trap trace_clean EXIT

start() { node_start "$1" --groups 2 --listen-metrics 127.0.0.1:0; }
get() { curl -sS -m 5 "http://$(grep -o 'listening metrics=.*' "$folder/node$1.log" | tail -n 1 | cut -d= -f2)/$2"; }
answers() { get "$1" "$2" | grep -qE -- "$3"; }
has_metric() { for i in "${!node_pid[@]}"; do get "$i" metrics; done | grep -qxF -- "$1"; }
health() { $lockctl health --json | jq -e "$1"; }
await() { eventually "$@" || fail "timed out: $*: $($lockctl health)"; }
delay_syncs() { trace_begin "${node_pid[3]}" "$folder/trace" -e trace=fdatasync -e "inject=fdatasync:delay_enter=$1"; }

for i in 1 2 3; do start $i; done
expect_exit 0 "$lockctl" health --wait $patience
expect_text "$folder/out" '^1 more node can fail$'
await has_metric 'lockd_failure_tolerance{group="2"} 1'
expect_exit 64 "$lockctl" health --can-stop 9 --wait 1h
expect_text "$folder/err" 'node 9 is not a member'
expect_exit 64 "$lockctl" health --can-stop 1 --can-stop 2
expect_text "$folder/err" 'one node at a time'

delay_syncs 600ms
expect_exit 0 "$lockctl" health --can-stop 2 --wait $patience
expect_text "$folder/out" '^node 2 can be stopped$'
await answers 3 readyz '^ok'
trace_end
expect_text "$folder/trace" DELAYED

# No node has noticed the hang when the question is asked.
delay_syncs 600s
expect_exit 1 "$lockctl" health --can-stop 2
expect_text "$folder/out" '^node 2 cannot be stopped: '
await health '[.health, .failure_tolerance, .excluded] == ["degraded", 0, [{"node": 3, "cause": "disk-stalled"}]]'
await answers 3 healthz 'does not complete writes'
await answers 3 readyz 'does not complete writes'
await has_metric 'lockd_voter_excluded{peer="3",cause="disk-stalled"} 1'
await has_metric 'lockd_failure_tolerance 0'
expect_exit 0 "$lockctl" status
expect_text "$folder/err" 'node 3 is stalled: its disk'
expect_text "$folder/err" 'no more nodes can fail'
expect_exit 0 "$lockctl" health --can-stop 3 --wait $patience

node_kill 2
await health '[.health, .failure_tolerance] == ["unavailable", -1]'
expect_exit 69 "$lockctl" health --can-stop 1

$lockctl health --can-stop 1 --wait $patience --json >"$folder/waited" &
waiter=$!
trace_end
start 2
expect_exit 0 wait $waiter
expect_exit 0 jq -e '.can_stop.safe and .failure_tolerance == 1' "$folder/waited"
for i in 1 2 3; do await answers $i readyz '^ok'; done
echo ok

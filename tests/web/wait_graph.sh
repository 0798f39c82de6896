#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# wait_graph.sh BUILD: `lockctl why` and /v1/lock follow processes across two Raft groups, and all displays mark the
# times that a node knows only in part.
. "$(dirname "$0")/web.bash"
cluster_begin "$1" 1
node_start 1 --groups 2
lockctl() { "$bin/cli/lockctl" --timeout "${patience}s" "$@"; }
eventually lockctl lock first -- true || fail "the cluster does not serve"
python3 -B "$(dirname "$0")/wait_graph.py" "$bin" "$folder" || fail "$(cat "$folder/web.log")"

# expect_output PATTERN ARGUMENT…
expect_output() {
	lockctl "${@:2}" >"$folder/out" 2>&1
	expect_text "$folder/out" "$1"
}

expect_minimum() {
	expect_output 'is held for at least ' why "$1"
	expect_output '^Held: +at least ' show "$1"
	expect_output ' >[0-9]' ls "$1"
	expect_output ', for at least ' lock "$1" --wait 0 -- true
	for verb in why show ls leader; do expect_output '"held_is_minimum": ?true' $verb "$1" --json; done
}

expect_exit 0 lockctl cluster move moved --to 1
for name in moved restarted; do
	expect_exit 0 lockctl lease acquire $name --ttl 1h
	expect_output 'is held for [0-9]' why $name
done
expect_text "$folder/out" 'held by [^,]*, lease [0-9]'
expect_output 'no events for this lock' history unused
expect_exit 0 lockctl cluster move moved --to 2
expect_minimum moved
node_kill 1 TERM
node_start 1 --groups 2
expect_minimum restarted
expect_output 'older events may be missing' history moved
expect_output '"incomplete": ?true' history moved --json

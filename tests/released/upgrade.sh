#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Checks a rolling upgrade of three nodes from the first release while old and current clients hold and take locks: no
# request fails, no lock is lost, and no fencing token decreases. The mixed cluster serves under both an old and a
# current leader, and one node is downgraded again.
. "$(dirname "$0")/released.bash"
cluster_begin "$1" 3
unpack ./old
# Keep the log short, so that a node needs a snapshot after even a brief restart.
often=(--checkpoint-log-entries 64 --trailing-log-entries 16)
for i in 1 2 3; do old_node_start $i "${often[@]}"; done
cluster_wait_leader >/dev/null || fail "no leader"

touch "$folder/at-work"
workers=()
"$bin/tests/released/work" "$folder/at-work" present >"$folder/present" 2>&1 &
workers+=($!)
"$old/work-static" "$folder/at-work" static >"$folder/static" 2>&1 &
workers+=($!)
LD_LIBRARY_PATH=$old/client-lib "$old/work" "$folder/at-work" dynamic >"$folder/dynamic" 2>&1 &
workers+=($!)
stop_work() {
	local pid
	rm "$folder/at-work"
	for pid in "${workers[@]}"; do wait "$pid" || fail "$1: a program failed: $(cat "$folder"/{present,static,dynamic})"; done
}
at_work() { # fails if a worker has exited
	local pid
	for pid in "${workers[@]}"; do kill -0 "$pid" 2>/dev/null || fail "$1: a program has ended: $(cat "$folder"/{present,static,dynamic})"; done
}
follows() { $lockctl cluster members --json | jq -e --argjson n "$1" '[.members[] | select(.caught_up and .fit)] | length == 3 and any(.node == $n)'; }
# serves WHAT: checks that the cluster grants a lock, and that every node reaches the resulting revision.
serves() {
	local revision i
	at_work "$1"
	expect_exit 0 "$lockctl" lock halfway --wait $patience -- true
	revision=$($lockctl ls --json | jq -r .answer.revision)
	for i in 1 2 3; do expect_exit 0 "$lockctl" ls --read session --at-least "$revision" --node $i; done
}

# replace NODE START_FUNCTION: stops the node, and starts the other release on the same data directory.
replace() {
	node_kill "$1" TERM || fail "node $1: status $? on SIGTERM"
	"$2" "$1" "${often[@]}" || fail "node $1 does not start"
	eventually follows "$1" || fail "node $1 does not follow: $($lockctl cluster members)"
	serves "node $1 by $2"
}
lead() {
	expect_exit 0 "$lockctl" cluster transfer "$1"
	serves "led by node $1"
}
replace 1 node_start
lead 1
lead 2
replace 1 old_node_start
replace 1 node_start
replace 2 node_start
lead 3
lead 1
replace 3 node_start
stop_work "at the end"
cat "$folder"/{present,static,dynamic}
expect_exit 0 "$bin/tests/released/calls"
echo ok

#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# log_advice.sh BUILD: checks what removed, joining and restarted nodes tell an operator.
. "$(dirname "$0")/../harness/test.bash"
cluster_begin "$1" 3
for i in 1 2 3; do node_start $i; done
eventually "$lockctl" lock first -- true || fail "the cluster does not serve"
expect_logged() { eventually grep -qE -- "$2" "$folder/node$1.log" || fail "node $1 does not log '$2'"; }
# A busy machine can cause a real loss of contact, so only the lines after the node has learned its state count.
expect_no_recovery_advice() {
	! sed -n '/this node has no leader/,$p' "$folder/node$1.log" | grep 'FORCED RECOVERY' ||
		fail "node $1 suggests a forced recovery"
}

# Node 3 is removed while it is down, so it learns of that only from its peers.
node_kill 3
endpoints_are 1 2
eventually "$lockctl" cluster remove 3 || fail "cannot remove node 3"
node_start 3
expect_logged 3 'this node has no leader, and .*run lockd reset'
eventually "$lockctl" cluster remove 2 || fail "cannot remove node 2"
expect_logged 2 'this node has no leader, and .*run lockd reset'
expect_no_recovery_advice 2
expect_no_recovery_advice 3
node_kill 2
node_kill 3

# Events that a node replays at startup have a minimum age.
endpoints_are 1
eventually "$lockctl" lock before -- true || fail "node 1 does not serve"
node_kill 1
node_start 1
expect_logged 1 'does not include node 2: .*lockctl cluster add 2\..* Only if .*lockd reset'
eventually "$lockctl" lock after -- true || fail "node 1 does not return"
expect_exit 0 "$lockctl" history after --json
jq -e 'all(.history[]; .age_is_minimum == false)' "$folder/out" >/dev/null || fail "a new event counts as replayed"
# A checkpoint just before the kill leaves nothing to replay.
expect_exit 0 "$lockctl" history before --json
jq -e 'all(.history[]; .age_is_minimum)' "$folder/out" >/dev/null || fail "a replayed event has an exact age"
if [ "$(jq '.history | length' "$folder/out")" -gt 0 ]; then
	expect_exit 0 "$lockctl" history before
	expect_text "$folder/out" '^ *>[0-9].* released '
fi

# A client that knows the cluster also contacts a node that has yet to join it.
rm -r "$folder/node2"
node_start 2
endpoints_are 1
LOCKD_ENDPOINTS=$LOCKD_ENDPOINTS,127.0.0.1:${client_port[2]} "$lockctl" lock held --ttl 5m >"$folder/held" 2>&1 &
eventually "$lockctl" show held || fail "the client does not get its lock"
node_kill 1
expect_logged 2 'closed a client connection: .*the node belongs to no cluster yet'
! grep 'violated the protocol' "$folder/node2.log" || fail "node 2 blames its clients"
echo ok

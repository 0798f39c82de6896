#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# reset.sh BUILD: after a reset or a failed restore, a node takes part in no bootstrap until the operator starts over.
. "$(dirname "$0")/../harness/test.bash"
cluster_begin "$1" 3
lockd=$bin/lockd/lockd

grants() { eventually "$lockctl" lock job --try -- true || fail "no lock is granted"; }
health_says() { "$lockctl" health 2>&1 | grep -E "$1"; }
# is_blocked_by NODE: node 1 would bootstrap the cluster.
is_blocked_by() {
	eventually grep -E "not bootstrapping a cluster: .*node $1 has no data since a reset.*reset --start-over" \
		"$folder/node1.log" || fail "node 1 does not say why it waits"
	eventually health_says "node $1 bootstraps none after a reset.*reset --start-over" || fail "$("$lockctl" health)"
	! grep 'info bootstrapping the cluster' "$folder/node1.log" || fail "a cluster was bootstrapped"
}
stop() {
	for i; do
		node_kill "$i" TERM
		: >"$folder/node$i.log"
	done
}

for i in 1 2 3; do node_start $i; done
grants

echo "One reset node keeps two new ones from bootstrapping a cluster."
stop 1 2 3
rm -r "$folder"/node[12]
expect_exit 0 "$lockd" reset --data "$folder/node3" --yes
rm -r "$folder/node3/previous-1"
for i in 1 2 3; do node_start $i; done
is_blocked_by 3

echo "The others need no restart when that node starts over."
stop 3
expect_exit 64 "$lockd" reset --data "$folder/node3" --start-over
[ -e "$folder/node3/join-only" ] || fail "a dry run has started over"
expect_exit 0 "$lockd" reset --data "$folder/node3" --start-over --yes
node_start 3
grants

echo "A reset node can be added."
expect_exit 0 "$lockctl" cluster remove 1 --timeout "${patience}s"
stop 1
expect_exit 0 "$lockd" reset --data "$folder/node1" --yes
node_start 1
eventually "$lockctl" cluster add 1 || fail "node 1 cannot be added"

echo "A single node bootstraps no cluster after a reset, or after a failed restore on a new disk."
stop 1 2 3
peers_are 1
endpoints_are 1
expect_exit 0 "$lockd" reset --data "$folder/node1" --yes
node_start 1
is_blocked_by 1
stop 1
rm -r "$folder/node1"
expect_exit 66 "$lockd" restore "$folder/missing" --data "$folder/node1" --yes
node_start 1
is_blocked_by 1
stop 1
expect_exit 0 "$lockd" reset --data "$folder/node1" --start-over --yes
node_start 1
grants
echo ok

#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# profile_change.sh BUILD: a running cluster changes to the wan profile, one node at a time. The opposite change is
# impossible for a cluster that was bootstrapped with that profile, and --check-config says so while the node runs.
. "$(dirname "$0")/../harness/test.bash"
cluster_begin "$1" 3
for i in 1 2 3; do node_start $i; done
cluster_wait_leader >/dev/null || fail "no leader"
for i in 1 2 3; do
	expect_exit 0 "$bin/lockd/lockd" --check-config --data "$folder/node$i" --profile wan
	node_kill $i TERM
	node_start $i --profile wan
	expect_exit 0 "$lockctl" lock "after-$i" --try --timeout $patience -- true
	eventually "$lockctl" cluster transfer $i || fail "node $i cannot lead with the wan profile"
done
for i in 1 2 3; do node_kill $i TERM; done

rm -r "$folder/node1"
peers_are 1
endpoints_are 1
node_start 1 --profile wan
expect_exit 0 "$lockctl" lock alone --try --timeout $patience -- true
expect_exit 64 "$bin/lockd/lockd" --check-config --data "$folder/node1"
expect_text "$folder/err" 'bootstrapped with promise-ms = 1500.* check-quorum-ms must be at least 1834'
expect_exit 0 "$bin/lockd/lockd" --check-config --data "$folder/node1" --profile wan

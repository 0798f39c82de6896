#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# multi_lock_conflicts.sh BUILD: a refused request for several locks names the lock that conflicts with it.
. "$(dirname "$0")/../harness/test.bash"
cluster_begin "$1" 1
node_start 1
eventually "$lockctl" lock y --once-per 1h -- true || fail "the cluster does not start"

for groups in 1 2; do
	if [ $groups = 2 ]; then
		expect_exit 0 "$lockctl" cluster grow 2 --timeout $patience
		expect_exit 0 "$lockctl" cluster move z --to 2 --timeout $patience
	fi
	expect_exit 75 "$lockctl" lock z --label rival -- "$lockctl" lock a z --try -- true
	expect_text "$folder/err" 'lock: z: .*held by .*rival'
	expect_exit 75 "$lockctl" lock z -- "$lockctl" lock a z --wait 50ms --timeout $patience -- true
	expect_text "$folder/err" 'lock: z: '
	# A compatible holder does not count as a conflict.
	expect_exit 75 "$lockctl" lock a --shared -- "$lockctl" lock z -- "$lockctl" lock a z --shared --try -- true
	expect_text "$folder/err" 'lock: z: '
	expect_exit 75 "$lockctl" lock a y --try -- true
	expect_text "$folder/err" 'lock: y: '
done

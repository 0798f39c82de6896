#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# notify.sh BUILD: runs notify.py against one node.
. "$(dirname "$0")/../harness/test.bash"
cluster_begin "$1" 1
trap cluster_end EXIT
node_start 1
cluster_wait_leader >/dev/null || fail "no leader"
python3 "$(dirname "$0")/notify.py" "$bin/cli/lockctl" "$folder" || fail "a notification was lost"
echo ok

#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# groups_watch.sh BUILD: the events of a lock stay in order across slot moves (watch_order.c).
. "$(dirname "$0")/../harness/test.bash"
cluster_begin "$1" 3
for i in 1 2 3; do node_start $i --groups 3; done
eventually "$bin/cli/lockctl" cluster move ordered --to 2 || fail "the cluster does not move slots"
expect_exit 0 "$bin/tests/integration/watch-order"

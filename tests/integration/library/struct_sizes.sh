#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# struct_sizes.sh BUILD: runs struct_sizes.c against one node.
. "$(dirname "$0")/../harness/test.bash"
cluster_begin "$1" 1
node_start 1
cluster_wait_leader >/dev/null || fail "no leader"
expect_exit 0 "$bin/tests/integration/struct_sizes"
echo ok

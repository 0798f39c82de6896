#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# shortages.sh BUILD [STRIDE]: runs shortages.c without and with TLS, whose handshake makes thousands of allocations.
# shellcheck source=tests/integration/harness/tls_node.bash
. "$(dirname "$0")/../harness/tls_node.bash"
cluster_begin "$1" 1
node_start 1
cluster_wait_leader >/dev/null || fail "no leader"
export LOCKCTL=$bin/cli/lockctl
expect_exit 0 "$bin/tests/integration/shortages" "${node_pid[1]}" 1 plain
[ -n "${TEST_CASE:-}" ] || expect_text "$folder/err" '^lockd: .*; lost its place in the queue for late$'
require_tls
expect_exit 0 "$bin/tests/integration/shortages" "${node_pid[1]}" "${2:-97}" tls
[ -n "${TEST_CASE:-}" ] || expect_text "$folder/err" '^lockd: .*; lost the lock shortage/'
echo ok

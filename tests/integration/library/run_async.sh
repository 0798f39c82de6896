#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# run_async.sh BUILD: runs run_async.c against three Raft groups.
# shellcheck source=tests/integration/harness/test.bash
. "$(dirname "$0")/../harness/test.bash"
cluster_begin "$1" 1
peer_flags+=(--groups 3)
node_start 1
cluster_wait_leader >/dev/null || fail "no leader"
expect_exit 0 "$bin/tests/integration/run_async"
echo ok

#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# large_sessions.sh BUILD: runs large_sessions.c against three nodes.
. "$(dirname "$0")/../harness/topology_setup.bash"
setup_begin "$1" 3
for i in 1 2 3; do node_start $i; done
cluster_wait_leader >/dev/null || fail "no leader"
eventually "$bin/cli/lockctl" lock large/ready --shared -- true || fail "the state machine version is not raised"
"$bin/tests/integration/large_sessions" || fail "large_sessions failed"
setup_verify

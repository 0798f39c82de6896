#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# library_limits.sh BUILD: runs library_limits.c against one node, which must outlast it.
. "$(dirname "$0")/../harness/test.bash"
cluster_begin "$1" 1
node_start 1 --groups 2
eventually "$lockctl" lock ready --shared -- true || fail "the node does not serve"
"$bin/tests/integration/library_limits" || fail "library_limits failed"
expect_exit 0 "$lockctl" lock ready --timeout "$patience" -- true

#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# loss_reports.sh BUILD: runs loss_reports.c against one node.
. "$(dirname "$0")/../harness/test.bash"
cluster_begin "$1" 1
node_start 1
cluster_wait_leader >/dev/null || fail "no leader"
expect_exit 0 timeout $patience "$bin/tests/integration/loss_reports"
diff - "$folder/err" <<END || fail "the losses are not reported once each"
lockd: the cluster ended the grant early: the lock was revoked; lost the lock leader\u2028
lockd: the cluster ended the grant early: the lock was revoked; lost the lock leader\u2028
lockd: an operator revoked one of the requested locks or cancelled the request; lost the lock {pair}a
END
echo ok

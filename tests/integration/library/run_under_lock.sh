#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# run_under_lock.sh BUILD: runs run_under_lock.c against three Raft groups, and checks that bad TLS files end a campaign.
# shellcheck source=tests/integration/harness/tls_node.bash
. "$(dirname "$0")/../harness/tls_node.bash"
cluster_begin "$1" 1
peer_flags+=(--groups 3)
node_start 1
cluster_wait_leader >/dev/null || fail "no leader"
expect_exit 0 "$bin/tests/integration/run_under_lock"

require_tls
other=$folder/other
expect_exit 0 "$bin/cli/lockctl" cert nodes "$folder/lockd.conf" --dir "$other"
expect_exit 0 "$bin/cli/lockctl" cert user ann --dir "$other"
# refused REASON SETTING…: the election example fails with REASON under these environment settings.
refused() {
	expect_exit 1 timeout $patience env "${@:2}" "$bin/examples/election" service address
	expect_text "$folder/err" "$1"
}
refused 'requires TLS' LOCKD_TLS_CA=off
refused 'missing\.key' LOCKD_TLS_KEY="$folder/missing.key"
refused 'not signed by a trusted CA' LOCKD_TLS_CA="$other/ca.crt"
refused 'rejected our certificate' LOCKD_TLS_CERT="$other/users/ann/user.crt" LOCKD_TLS_KEY="$other/users/ann/user.key"
echo ok

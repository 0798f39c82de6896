#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# process_rules.sh BUILD: runs process_rules.c without and with TLS.
# shellcheck source=tests/integration/harness/tls_node.bash
. "$(dirname "$0")/../harness/tls_node.bash"
cluster_begin "$1" 1
node_start 1
cluster_wait_leader >/dev/null || fail "no leader"
export MISSING_SOCKET=$folder/missing.socket
# ASan does not clear the redzones of frames that a cancellation unwinds. This option moves them off the real stack.
export ASAN_OPTIONS=${ASAN_OPTIONS:-}:detect_stack_use_after_return=1

run_all() {
	local openssl
	for openssl in '' openssl; do
		expect_exit 0 timeout $patience "$bin/tests/integration/process_rules" exit job $openssl
		"$bin/cli/lockctl" lock job --wait 0s -- true || fail "the exit handler has not released the lock"
		for _ in 1 2 3 4 5; do
			expect_exit 0 timeout $patience "$bin/tests/integration/process_rules" nowait job $openssl
			"$bin/cli/lockctl" lock job --wait $patience -- true || fail "a release is lost at the exit"
		done
	done
	expect_exit 0 timeout 80 "$bin/tests/integration/process_rules"
}
run_all
require_tls
run_all
for openssl in '' openssl; do
	expect_exit 0 timeout 80 "$bin/tests/integration/process_rules" fork job $openssl
done
echo ok

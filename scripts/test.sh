#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Installs missing packages, builds with warnings as errors and runs the regular suite. Then runs a sample
# under ASan and UBSan, and lists the skipped tests. Arguments select tests of the dev build.
#   scripts/test.sh [CTEST ARGUMENTS…]     e.g.  scripts/test.sh -R unit
set -euo pipefail
cd "$(dirname "$0")/.."
scripts/packages.sh
. scripts/ctest.bash

build dev all tests
if [ $# -gt 0 ]; then
	run_ctest dev -j "$(nproc)" "$@"
	exit
fi

# Tests that only compute run at the lowest priority, beside the others. Tests that mostly wait for timeouts run three
# at a time. A test belongs in the second list if it uses at most a fifth of a core.
computing='^(sim|fault|model|lint)\.'
waiting='^integration\.(access|reconnect_backoff|elections_groups|backup|duplicate_node|cluster|commands|completion_.*|damage|damage_found|damage_refused|groups_locking|abandoned_requests|named_lease_moving|lock_modes'
waiting+='|add_with_wrong_address|health|address_change|name_resolution|node_id_reuse|old_copy|one_node_.*|partition|python|recover|scheduled_jobs|slow_reader|snapshot_resume|lockctl_lock_options.*|tls_renewal|tls_revoked_client|top|vanished_client|wait_timeouts)$'
waiting+='|^(docs\.recipes|docs\.secure|released\.data_directories|web\.(api|election_examples|failover|election_haproxy|lock_cache|https_certificates))$'
# These tests need an otherwise idle machine.
alone='^(bench\.(counts|load)|integration\.(kill_leader|soak|transfer|churn|lagging_follower|release_build|demo))$'

# Two runs of ctest need a folder each for their records. Through the pipe, what the first one says comes whole and last.
side_by_side() {
	{
		renice -n 19 -p $BASHPID >/dev/null
		run_ctest dev/tests -j "$(nproc)" -R "$computing"
	} 2>&1 | {
		local status=0
		run_ctest dev -j 3 -R "$waiting" </dev/null || status=$?
		run_ctest dev -j "$(nproc)" -E "$computing|$waiting|$alone" </dev/null || status=$?
		cat
		return $status
	}
}

printf '\n== tests\n'
failed=0
side_by_side || failed=1
run_ctest dev -j "$(nproc)" -R "$alone" || failed=1
scripts/sanitize.sh sample || failed=1
[ $failed -eq 0 ] || echo "$0: tests failed: see \"The following tests FAILED\" or the sanitizer reports above" >&2
exit $failed

#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# comparison.sh BUILD: runs examples/redis-failover. lockd must keep one holder in every run. On a busy machine, the
# grant can reach Redis's replica before the kill, so only one of several runs must show two holders there.
set -euo pipefail
build=${1:?usage: comparison.sh BUILD}
for _ in {1..8}; do
	report=$("$(dirname "$0")/../../../examples/redis-failover/run.sh" "$build" 2>&1) && status=0 || status=$?
	[ "$status" -ne 77 ] || printf 'skipped: '
	echo "$report"
	[ "$status" -eq 0 ] || exit "$status"
	grep -qx 'lockd: one holder' <<<"$report"
	grep -qx '  the server names client A as the holder' <<<"$report"
	if grep -q '^Redis: TWO HOLDERS' <<<"$report"; then exit 0; fi
done
echo "FAILED: Redis never granted the lock twice" >&2
exit 1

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

# Two runs of ctest need a folder each for their records. Through the pipe, what the first one says comes whole and last.
side_by_side() {
	mkdir -p build/dev/computing
	echo 'subdirs(..)' >build/dev/computing/CTestTestfile.cmake
	{
		renice -n 19 -p $BASHPID >/dev/null
		run_ctest dev/computing -j "$(nproc)" -L computes
	} 2>&1 | {
		local status=0
		run_ctest dev -j 3 -L waits </dev/null || status=$?
		run_ctest dev -j "$(nproc)" -LE 'computes|waits' </dev/null || status=$?
		cat
		return $status
	}
}

printf '\n== tests\n'
failed=0
side_by_side || failed=1
scripts/sanitize.sh sample || failed=1
[ $failed -eq 0 ] || echo "$0: tests failed: see \"The following tests FAILED\" or the sanitizer reports above" >&2
exit $failed

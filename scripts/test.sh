#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Installs what is missing, builds with warnings as errors, and passes every everyday test: unit tests, lint, simulator,
# mutants, real processes. Then the release build: its symbols and unit tests.
#   scripts/test.sh [CTEST ARGUMENTS…]     e.g.  scripts/test.sh -R unit
set -euo pipefail
cd "$(dirname "$0")/.."
scripts/packages.sh

# Quiet while it works; what fails is shown whole.
build() {
	local log
	log=$(mktemp)
	printf '\n== build (%s)\n' "$1"
	{ cmake --preset "$1" && cmake --build --preset "$1" --target all tests; } >"$log" 2>&1 || {
		cat "$log"
		rm -f "$log"
		exit 1
	}
	rm -f "$log"
}
build dev
build release

# Tests that only compute run beside those that mostly wait, for a lease to end or a node to be missed. A test belongs into the second
# list if it takes a fifth of a core at most, and passes on a busy machine.
computing='^(sim|fault|model|lint)\.'
waiting='^integration\.(access|away|backup|clone|cluster|commands|completion_.*|damage|damage_found|damage_refused|divided|given_up|holds'
waiting+='|moved|names|numbers|old_copy|one_node_.*|partition|python|recover|slow_reader|snapshot_resume|terms|top|vanished_client|waiting)$'
waiting+='|^(docs\.recipes|docs\.secure|released\.folders|web\.api)$'

# Two runs of ctest need a folder each for their records. Through the pipe, what the first one says comes whole and last.
side_by_side() {
	nice -n 5 ctest --test-dir build/dev/tests --output-on-failure -j "$(nproc)" -R "$computing" 2>&1 | {
		local status=0
		ctest --test-dir build/dev --output-on-failure -j 3 -R "$waiting" </dev/null || status=$?
		cat
		return $status
	}
}

printf '\n== tests\n'
failed=0
if [ $# -gt 0 ]; then
	ctest --test-dir build/dev --output-on-failure -j "$(nproc)" "$@"
else
	side_by_side || failed=1
	ctest --test-dir build/dev --output-on-failure -j "$(nproc)" -E "$computing|$waiting" || failed=1
fi
if [ $failed -ne 0 ]; then
	echo "$0: tests have failed: see \"The following tests FAILED\" above" >&2
	exit 1
fi
printf '\n== tests of the release build: symbols and unit tests\n'
ctest --test-dir build/release --output-on-failure -j "$(nproc)" --progress -R '^(lint.symbols|unit\.)'

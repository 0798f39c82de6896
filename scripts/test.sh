#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Installs missing packages, builds, runs tests and lists the skipped ones.
set -euo pipefail
cd "$(dirname "$0")/.."

usage() {
	cat <<'END'
usage: scripts/test.sh                      the quick tier
       scripts/test.sh --all                the quick and full tiers, and a
                                            sanitizer sample
       scripts/test.sh --all --skip-quick   the same without the quick tier
       scripts/test.sh CTEST_ARGUMENT...    tests of any tier, as in -R unit
END
}

run_waiting_tests() { run_ctest dev -j $((2 * $(nproc))) -L waits "$@" </dev/null; }

# run_tests FIRST CTEST_ARGUMENT...: runs the command FIRST and then the tests without a label for their use of the CPU.
# The tests with the label `computes` run beside both, at a lower priority.
# The lowest priority would starve them on a busy machine. The pipe holds their output back until the others finish.
run_tests() {
	local first=$1
	shift
	# Each run of ctest needs its own directory for its records.
	mkdir -p build/dev/computing
	echo 'subdirs(..)' >build/dev/computing/CTestTestfile.cmake
	{
		renice -n 5 -p $BASHPID >/dev/null
		output=$(run_ctest dev/computing -j "$(nproc)" -L computes "$@" 2>&1) && status=0 || status=$?
		echo "$output"
		exit "$status"
	} | {
		status=0
		"$first" "$@" || status=$?
		run_ctest dev -j "$(nproc)" -LE 'computes|waits' "$@" </dev/null || status=$?
		cat
		exit "$status"
	}
}

failed=0
case $* in
'')
	scripts/packages.sh quick
	. scripts/ctest.bash
	build dev quick-tests
	printf '\n== tests\n'
	run_tests run_waiting_tests -L quick || failed=1
	;;
--all | '--all --skip-quick')
	tiers='quick|full'
	[ $# -eq 1 ] || tiers=full
	scripts/packages.sh
	. scripts/ctest.bash
	build dev all tests
	printf '\n== tests\n'
	# The waiting tests of this tier start compilers and JVMs, and leave no CPU time to spare.
	run_waiting_tests -L "$tiers" || failed=1
	run_tests true -L "$tiers" || failed=1
	scripts/sanitize.sh sample || failed=1
	;;
-h | --help) usage ;;
*--all* | *--skip-quick*)
	usage >&2
	exit 64
	;;
*)
	scripts/packages.sh quick
	. scripts/ctest.bash
	run_silently cmake --preset dev
	selected=$(ctest --test-dir build/dev --show-only=json-v1 "$@")
	labels=$(jq -r '.tests[].properties[] | select(.name == "LABELS").value[]' <<<"$selected")
	if grep -qx search <<<"$labels"; then
		scripts/packages.sh variants
		build dev all tests
	elif grep -qx full <<<"$labels"; then
		scripts/packages.sh
		build dev all tests
	elif [ -n "$labels" ]; then
		build dev quick-tests
	fi
	run_ctest dev -j "$(nproc)" "$@"
	;;
esac
[ $failed -eq 0 ] || echo "$0: tests failed: see \"The following tests FAILED\" or the sanitizer reports above" >&2
exit $failed

#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Installs missing packages, builds, runs tests and lists the slowest and the skipped ones.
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

# run_linters: ends the script after a failure, which would otherwise be reported many minutes later.
run_linters() {
	printf '\n== linters\n'
	run_ctest dev -j "$(nproc)" -L "$tiers" -R '^lint\.' </dev/null || {
		echo "$0: a linter failed, so the other tests have not run" >&2
		exit 1
	}
}

# run_kind waiting|packages|computing|other: runs the tests that use the CPU in this way.
run_kind() (
	case $1 in
	waiting) selection=(-j $((waiting_per_core * $(nproc))) -L waits -LE packages) ;;
	packages) selection=(-j $((2 * $(nproc))) -L packages) ;;
	other) selection=(-j "$(nproc)" -LE 'computes|waits') ;;
	computing)
		selection=(-j "$(nproc)" -L computes)
		# The lowest priority would starve these tests on a busy machine.
		renice -n 5 -p $BASHPID >/dev/null
		;;
	esac
	# Each run of ctest needs its own directory for its records.
	mkdir -p "build/dev/$1"
	echo 'subdirs(..)' >"build/dev/$1/CTestTestfile.cmake"
	run_ctest "dev/$1" "${selection[@]}" -L "$tiers" -E '^lint\.' </dev/null
)

# run_tests BACKGROUND_KIND KIND...: runs the kinds of tests in turn, and the background kind beside them. The pipe
# holds its output back until the others finish.
run_tests() {
	printf '\n== tests\n'
	{
		output=$(run_kind "$1" 2>&1) && status=0 || status=$?
		echo "$output"
		exit "$status"
	} | {
		status=0
		for kind in "${@:2}"; do run_kind "$kind" || status=$?; done
		cat
		exit "$status"
	}
}

failed=0
case $* in
'')
	tiers=quick waiting_per_core=3
	scripts/packages.sh quick
	. scripts/ctest.bash
	build dev quick-tests
	run_linters
	run_tests computing waiting other || failed=1
	;;
--all | '--all --skip-quick')
	tiers='quick|full' waiting_per_core=2
	[ $# -eq 1 ] || tiers=full
	scripts/packages.sh
	. scripts/ctest.bash
	build dev all tests
	run_linters
	# Beside the tests that boot containers, the packages get too little CPU time to renew hundreds of leases.
	run_tests computing packages || failed=1
	run_tests waiting other || failed=1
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

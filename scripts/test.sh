#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Installs missing packages, builds, runs tests and lists their costs and the skipped ones.
set -euo pipefail
cd "$(dirname "$0")/.."

usage() {
	cat <<'END'
usage: scripts/test.sh                      the quick tier
       scripts/test.sh --all                the quick and full tiers, and a
                                            sanitizer sample
       scripts/test.sh --all --skip-quick   the same without the quick tier
       scripts/test.sh CTEST_ARGUMENT...    tests of any tier, as in -R unit
With LOCKD_TEST_SINCE=COMMIT, the linters and some expensive tests omit what has
not changed since that commit.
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

# run_kind KIND CTEST_ARGUMENT...: each run of ctest needs its own directory for its records.
run_kind() {
	mkdir -p "build/dev/$1"
	echo 'subdirs(..)' >"build/dev/$1/CTestTestfile.cmake"
	run_ctest "dev/$1" "${@:2}" -L "$tiers" -E '^lint\.'
}
run_preparing() { run_kind preparing -j "$(nproc)" -L prepares; }
run_computing() { ctest_under=scripts/background.sh run_kind computing -j "$(nproc)" -L computes -LE prepares; }
run_alone() { run_kind alone -L alone; }
run_packages() { run_kind packages -j $((2 * $(nproc))) -L packages; }
run_waiting() { run_kind waiting -j $((3 * $(nproc))) -L waits -LE packages </dev/null; }
run_other() { run_kind other -j "$(nproc)" -LE 'computes|waits|alone'; }
run_waiting_and_other() { run_beside run_waiting run_other; }
run_computing_and_build() {
	local status=0
	run_computing || status=$?
	scripts/background.sh scripts/sanitize.sh build-sample && return $status
}

# run_beside BACKGROUND FUNCTION...: runs the functions in turn, and BACKGROUND beside them. The input of BACKGROUND
# ends when they have finished, and its output follows theirs.
run_beside() {
	local log step status=0
	log=$(mktemp "$LOCKD_TEST_REPORTS/output.XXXXXX")
	{
		{
			for step in "${@:2}"; do "$step" </dev/null >&3 3>&- || status=$?; done
			exit $status
		} | "$1" >"$log" 2>&1 3>&- || status=$?
	} 3>&1
	cat "$log"
	return $status
}

trap 'exit 130' INT
failed=0
case $* in
'')
	tiers=quick
	scripts/packages.sh quick
	. scripts/ctest.bash
	build dev quick-tests
	run_linters
	printf '\n== tests\n'
	run_beside run_computing run_waiting run_other || failed=1
	;;
--all | '--all --skip-quick')
	tiers='quick|full'
	[ $# -eq 1 ] || tiers=full
	scripts/packages.sh
	. scripts/ctest.bash
	build dev all tests
	run_linters
	printf '\n== tests\n'
	run_preparing </dev/null || failed=1
	run_beside run_computing_and_build run_packages run_alone run_waiting_and_other || failed=1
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

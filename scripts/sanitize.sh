#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Builds and runs tests under sanitizers.
#   scripts/sanitize.sh                                all tests under ASan and UBSan, then under TSan
#   scripts/sanitize.sh asan|tsan [CTEST ARGUMENT...]  one preset; asan includes UBSan
#   scripts/sanitize.sh sample                         the library's unit tests and a few integration tests under asan
#   scripts/sanitize.sh build-sample                   only the build for that sample
set -euo pipefail
cd "$(dirname "$0")/.."
[[ ${1:-} =~ ^(|asan|tsan|sample|build-sample)$ ]] || {
	echo "usage: scripts/sanitize.sh [sample|build-sample|asan|tsan [CTEST ARGUMENT...]]" >&2
	exit 64
}
. scripts/ctest.bash
failed=0

# check PRESET CTEST ARGUMENT...
# Tests often ignore the exit status and output of a background process, so the sanitizers write reports to files, and
# any report fails the run. The exit status differs from every status that a test expects.
check() {
	local reports options
	reports=$(mktemp -d)
	chmod 1777 "$reports" # Some tests run programs as other users.
	options=exitcode=99:log_exe_name=1:log_path=$reports/report
	cat tests/unit/io/nng.supp >"$reports/suppressions"
	printf '\n== tests (%s)\n' "$1"
	ASAN_OPTIONS=$options UBSAN_OPTIONS=$options:print_stacktrace=1:print_summary=1 \
		TSAN_OPTIONS=$options:atexit_sleep_ms=0:suppressions=$reports/suppressions run_ctest "$@" || failed=1
	for report in "$reports"/report.*; do
		grep -qs '^SUMMARY: ' "$report" || continue
		tail -v -n +1 "$report"
		failed=1
	done
	rm -rf "$reports"
}

# The lint and the demo run no instrumented code.
check_all() {
	build "$1" all tests
	check "$1" -j "$(nproc)" -E '^lint\.|^integration\.(demo|release_build)$' "${@:2}"
}

case ${1:-} in
sample | build-sample)
	units=()
	shopt -s globstar
	for source in tests/unit/client/**/test_*.c; do
		name=${source##*/test_}
		units+=("client-${name%.c}")
	done
	build asan-quick lockd lockctl lockctl-cert lockd-tls lock_modes library_stress "${units[@]/#/test-}"
	[ "$1" = sample ] || exit 0
	check asan-quick -j 4 -R "^unit\.($(IFS='|' && echo "${units[*]}"))$|^integration\.(single|lock_modes|groups|library_stress)$" "${@:2}"
	;;
'')
	check_all asan
	check_all tsan
	;;
*) check_all "$@" ;;
esac
exit $failed

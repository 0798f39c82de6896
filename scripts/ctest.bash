# SPDX-License-Identifier: Apache-2.0
# Sourced by the scripts that run tests. The outermost script lists the costs and the skipped and failed tests at
# its end.

summarize_reports() {
	scripts/costs.py "$LOCKD_TEST_REPORTS"
	scripts/skipped.py "$LOCKD_TEST_REPORTS"
	scripts/failed.py "$LOCKD_TEST_REPORTS"
	rm -rf "$LOCKD_TEST_REPORTS"
}

if [ -z "${LOCKD_TEST_REPORTS:-}" ]; then
	LOCKD_TEST_REPORTS=$(mktemp -d)
	export LOCKD_TEST_REPORTS
	trap summarize_reports EXIT
	[ -z "${LOCKD_TEST_SINCE:-}" ] || git cat-file -e "$LOCKD_TEST_SINCE^{commit}" 2>/dev/null ||
		echo "$0: Git does not find the commit '$LOCKD_TEST_SINCE' of LOCKD_TEST_SINCE, so no check is omitted" >&2
fi

# run_silently COMMAND...: prints the output only after a failure, and then exits.
run_silently() {
	local log
	log=$("$@" 2>&1) || {
		echo "$log"
		exit 1
	}
}

# build PRESET TARGET...: exits after a failure.
build() {
	printf '\n== build (%s)\n' "$1"
	(
		run_silently cmake --preset "$1"
		if [ -t 1 ] && [ "${TERM:-dumb}" != dumb ]; then # Ninja then shows its progress on one line.
			cmake --build --preset "$1" --target "${@:2}" || exit 1
		else
			run_silently cmake --build --preset "$1" --target "${@:2}"
		fi
		times >>"$LOCKD_TEST_REPORTS/$1.build.cpu"
	) || exit 1
}

# run_ctest DIRECTORY ARGUMENT...: runs ctest in build/DIRECTORY. A selection that matches no test is an error.
run_ctest() {
	"${ctest_under:-env}" ctest --test-dir "build/$1" --output-on-failure --no-tests=error \
		--test-output-size-passed 1000000 --output-junit "$(mktemp "$LOCKD_TEST_REPORTS/${1%%/*}.XXXXXX.xml")" "${@:2}"
}

# run_test PROGRAM ARGUMENT...: runs a test without ctest. Exit status 77 means that the test was skipped.
run_test() {
	"$@" 2>&1 | tee -a "$LOCKD_TEST_REPORTS/${1//\//.}.log" || [ "${PIPESTATUS[0]}" -eq 77 ]
}

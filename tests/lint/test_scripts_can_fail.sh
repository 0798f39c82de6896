#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# test_scripts_can_fail.sh ROOT: verifies that test scripts fail when they have nothing to check, and that skipped
# tests are listed.
set -euo pipefail
cd "${1:?usage: test_scripts_can_fail.sh ROOT}"
root=$PWD work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

# Every script stops at an error, or loads a harness.
diff /dev/null <(grep -rLE --include '*.sh' '^set -e|^\. .*\.bash"' tests)

. tests/harness/changed.bash
! omits "the checks of the scripts" scripts tests/lint tests/harness tests/integration/harness 'tests/fault/*.sh' \
	'tests/mutants/*.sh' || exit 0

must_fail() {
	[ -x "$(command -v "$1")" ] && ! "$@" >/dev/null 2>&1 </dev/null || {
		echo "missing, or succeeded unexpectedly: $*"
		exit 1
	}
}
for rule in includes leftovers documents style; do must_fail "tests/lint/$rule.sh" "$work"; done
for tool in shellcheck flake8 mypy eslint; do must_fail tests/lint/scripts.sh "$work" $tool; done
must_fail tests/lint/workflows.sh "$work"
must_fail tests/mutants/run.sh --sample . "$work" 1 tests/mutants/cancel-keeps-lock.patch # none is sampled
must_fail tests/fault/memory_disk/calls.sh tests/fault/memory_disk/calls.list "$work/missing"
must_fail tests/fault/sim_with_real_store/same_world.sh false false
printf '#!/bin/sh\necho "1.000000 crash"\nexit 1\n' >"$work/simulator"
chmod +x "$work/simulator"
must_fail tests/fault/sim_with_real_store/same_world.sh "$work/simulator" "$work/simulator" 1

# A misspelt assertion fails a test wherever it stands.
for harness in test doc_commands; do
	for form in 'CALL' '! CALL || true' 'CALL 2>/dev/null | cat' 'echo "$(CALL)"' '(CALL) & wait'; do
		script=". tests/integration/harness/$harness.bash; $form; echo ok"
		bash -c "${script/CALL/true}" >/dev/null
		must_fail bash -c "${script/CALL/expect_txt}"
	done
done

must_fail tests/mutants/apply.sh "$work"

cp -R scripts "$work/scripts"
cd "$work"
mkdir -p build/dev
cat >build/dev/CTestTestfile.cmake <<'END'
add_test(passes true)
add_test(whole sh -c "echo needs root; exit 77")
set_tests_properties(whole PROPERTIES SKIP_RETURN_CODE 77)
add_test(part sh -c "seq 2000; echo '[ RUN      ] test_a'; echo skipped: no IPv6; echo '[  SKIPPED ] test_a'")
END
unset LOCKD_TEST_REPORTS
must_fail bash -eo pipefail -c '. scripts/ctest.bash; run_ctest dev -R misspelt'
must_fail bash -eo pipefail -c '. scripts/ctest.bash; run_test false'
bash -eo pipefail -c '. scripts/ctest.bash; run_ctest dev; run_test sh -c "echo skipped: no systemd; exit 77"' >out
diff <(tail -n 4 out) - <<'END'
== skipped: 3
part (dev): test_a: no IPv6
sh: no systemd
whole (dev): needs root
END

echo 'add_test(fails sh -c "seq 99; echo FAILED: the cause; echo a log; exit 1")' >build/dev/CTestTestfile.cmake
diff <(bash -c '. scripts/ctest.bash; run_ctest dev' 2>/dev/null | tail -n 13) \
	<(echo '== failed: fails (dev)' && seq 89 99 && echo 'FAILED: the cause')

# The search goes on after a failed step and after a failed build, and its summary names both.
stub() { mkdir -p "$(dirname "$1")" && printf '#!/bin/sh\n%s\n' "$2" >"$1" && chmod +x "$1"; }
stub scripts/packages.sh true
stub bin/cmake 'case $* in *lockd-sim*) exit 1 ;; esac'
stub build/release/tests/unit/state/test-state-max_size_entries false
stub build/release/tests/models/model-moves 'touch model-checked'
stub tests/models/leases/check.sh true
stub tests/fuzz/run.sh true
PATH=$work/bin:$PATH
must_fail scripts/search.sh models
must_fail scripts/search.sh misspelt
scripts/search.sh fuzzers 1..5 >/dev/null
test -e model-checked
diff <(scripts/search.sh models simulator fuzzers | sed -En '/^== summary/,/^$/s/( +[0-9]+ s)?$//p') - <<'END'
== summary
models      FAILED
    build/release/tests/unit/state/test-state-max_size_entries 300
simulator   FAILED
    installing the packages or building
fuzzers     passed

END

# A failure in any run of ctest fails the script, and a test of the full tier does not run in the quick tier.
stub scripts/sanitize.sh true
for failing in none lint.a computes waits other packages alone prepares full; do
	for label in lint.a computes waits other full; do
		echo "add_test($label test $label != $failing)"
		echo "set_tests_properties($label PROPERTIES LABELS \"$label$([ $label = full ] || echo ';quick')\")"
	done >build/dev/CTestTestfile.cmake
	for labels in 'waits;packages' alone 'computes;prepares'; do
		echo "add_test(${labels#*;} test ${labels#*;} != $failing)"
		echo "set_tests_properties(${labels#*;} PROPERTIES LABELS \"full;$labels\")"
	done >>build/dev/CTestTestfile.cmake
	if [[ $failing =~ none|full|packages|alone|prepares ]]; then scripts/test.sh >/dev/null; else must_fail scripts/test.sh; fi
	if [ $failing = none ]; then scripts/test.sh --all >/dev/null; else must_fail scripts/test.sh --all; fi
done
must_fail scripts/test.sh --all --skip-quick

# A selection installs and builds only what its tiers need.
stub scripts/packages.sh 'echo "packages ${1:-all}" >>calls'
stub bin/cmake '[ "$1" != --build ] || { shift 4; echo "build $*" >>calls; }'
calls_of() { : >calls && { scripts/test.sh "$@" >/dev/null 2>&1 || echo failed >>calls; } && paste -sd , calls; }
diff <(calls_of -R other) - <<<'packages quick,build quick-tests'
diff <(calls_of -R 'other|full') - <<<'packages quick,packages all,build all tests,failed'
diff <(calls_of -R misspelt) - <<<'packages quick,failed'

# declare_test NAME LABELS [STATUS]: adds a test that records its run.
declare_test() {
	echo "add_test($1 $root/tests/harness/launch.sh dev.$1 computes \"\" sh -c \"touch $work/ran/$1; exit ${3:-0}\")"
	echo "set_tests_properties($1 PROPERTIES LABELS \"$2\")"
} >>build/dev/CTestTestfile.cmake

# The full tier omits the other tiers, and ends with its most expensive tests.
mkdir ran
rm build/dev/CTestTestfile.cmake
for name in lint.a computes waits packages alone prepares other{1..20}; do declare_test "$name" "full;$name"; done
for tier in quick search; do declare_test $tier $tier 1; done
scripts/test.sh --all --skip-quick >out
[ "$(grep -cE '^ +[0-9.]+ +[0-9.]*  \S+ \(dev\)$' out)" = 20 ]
diff <(calls_of -R search) - <<<'packages quick,packages variants,build all tests,failed'

# No other test runs after a linter has failed.
rm ran/*
declare_test lint.b full 1
must_fail scripts/test.sh --all --skip-quick
diff <(echo ran/*) - <<<'ran/lint.a ran/lint.b'

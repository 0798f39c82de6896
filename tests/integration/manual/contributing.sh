#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# contributing.sh BUILD SOURCE: runs the commands in CONTRIBUTING.md in a source tree without a build.
. "$(dirname "$0")/../harness/doc_commands.bash"
source=$(realpath "$2") work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cd "$work" || exit 1
for entry in "$source"/*; do
	[ "${entry##*/}" = build ] || cp -R "$entry" .
done

doc_commands CONTRIBUTING.md >typed
bash -e typed >out 2>&1 </dev/null || fail "a command of CONTRIBUTING.md ends with $?"
grep -q '^100% tests passed out of 1$' out || fail "ctest did not run one test"
[ ! -e build/dev/lockd/lockd ] || fail "the commands have built more than the test"
grep -q '^\[ RUN .*release' out || fail "TEST_CASE selected no case"
! grep '^\[ RUN ' out | grep -v release || fail "TEST_CASE selected other cases"

! TEST_CASE=misspelt build/dev/tests/unit/state/test-state-lock >out 2>&1 || fail "a misspelt case passes"
first=$(grep -m 1 '^test_' out) || fail "the cases are not listed"
TEST_CASE=$first build/dev/tests/unit/state/test-state-lock >out 2>&1 || fail "$first fails alone"
[ "$(grep -c '^\[ RUN ' out)" = 1 ] || fail "a name does not select exactly one case"

named=$(grep -oP 'scripts/test\.sh -R \K[\w.]+' CONTRIBUTING.md)
ctest --preset dev -N -R "$named" | grep -q 'Total Tests: [1-9]' || fail "there is no test $named"
echo ok

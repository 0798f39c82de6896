#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# static_relink.sh: follows DEVELOPING to link the static lockctl with a modified libsmartcols and glibc. It uses the
# build tree of the release, and checks that the modifications do not reach the next build.
# shellcheck source=tests/integration/harness/test.bash
. "$(dirname "$0")/../harness/test.bash"
cd "$(dirname "$0")/../../.." || exit 1
folder=$(mktemp -d)
trap 'rm -rf "$folder"' EXIT
expect_exit 0 tests/integration/manual/procedures.py extract "$folder" docs/internals/DEVELOPING.md

# follow NUMBER: runs a code block, with its output directories in $folder.
follow() {
	expect_exit 0 bash -ec "$(sed -E "s,build/(static|modified),$folder/\1,g" \
		"$folder/DEVELOPING/Relink the static lockctl.$1")"
}

follow 1
program=$(tail -n 1 "$folder/out")
cp "$program" "$folder/original" || fail "the script does not print the program's path"
echo '__attribute__((constructor)) static void announce(void) { puts("modified libsmartcols"); }' \
	>>"$folder/modified/libsmartcols/src/table.c"
LC_ALL=C sed 's/No space left on device/Modified glibc: no room/' "$(gcc -print-file-name=libc.a)" \
	>"$folder/modified/.libs/libc.a"
follow 2
expect_exit 0 "$program" --version
expect_text "$folder/out" '^modified libsmartcols$'
"$program" --version >/dev/full 2>"$folder/err"
expect_text "$folder/err" 'Modified glibc'

expect_exit 64 scripts/static-lockctl.sh "$folder/static" "$folder/missing"
expect_exit 0 scripts/static-lockctl.sh "$folder/static"
expect_exit 0 cmp "$program" "$folder/original"
echo ok

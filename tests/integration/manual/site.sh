#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# site.sh BUILD SOURCE [DIRECTORY]: builds the manual's site and uses it in Chromium, and checks that faults in the
# sources stop the build. With DIRECTORY, it also saves screenshots there.
. "$(dirname "$0")/../harness/test.bash"
. "$(dirname "$0")/../../harness/changed.bash"
build=$(realpath "$1") source=$(realpath "$2")
for program in mkdocs mandoc go javadoc chromium chromedriver; do
	command -v $program >/dev/null || { echo "skipped: $program is not installed"; exit 77; }
done
folder=$(mktemp -d)
trap 'rm -rf "$folder"' EXIT
build_site() { LD_LIBRARY_PATH=$build/client-lib /usr/bin/python3 -B "$1/scripts/site/build_site.py" "$2"; }

expect_exit 0 build_site "$source" "$folder/site"
! omits "all but the build" docs/README.md 'scripts/site*' 'tests/integration/manual/site*' || exit 0
PYTHONPATH=$source/tests/web python3 -B "$(dirname "$0")/site_browser.py" "$folder" "${3:-}" || fail "the site in Chromium"

# The site has every link of the sources, so the copy needs all files.
copy=$folder/copy
mkdir "$copy"
tar -c -C "$source" --exclude=./build --exclude=./.git --exclude=./bench/out . | tar -x -C "$copy"
# refuses TEXT PATTERN...: the build fails if CONCEPTS ends with TEXT.
refuses() {
	printf '\n%s\n' "$1" | cat "$source/docs/CONCEPTS.md" - >"$copy/docs/CONCEPTS.md"
	expect_exit 1 build_site "$copy" "$folder/refused"
	for pattern in "${@:2}"; do expect_text "$folder/err" "$pattern"; done
	[ ! -e "$folder/refused" ] || fail "a failed build has left a site"
}
refuses '[a](MISSING.md)' '^docs/CONCEPTS.md: the link to MISSING.md leads to no file'
refuses 'See MISSING SECTION in lockd(8).' 'names no section of lockd.8.scd'
refuses '[a](HTTP.md#missing) ![b](https://example.invalid/b.png)' 'HTTP.html#missing leads to no heading' \
	'b.png is loaded from another host'
echo '# Unlisted' >"$copy/docs/UNLISTED.md"
refuses '' 'docs/UNLISTED.md is missing in the index'
echo ok

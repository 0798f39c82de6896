#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# archive_reproducible.sh DIST: builds the archive again from a copy of the working tree, in another directory, on another
# day, with another umask and time zone, and without the compiler cache. It must equal the archive in DIST.
. "$(dirname "$0")/../harness/test.bash"
dist=$(realpath "${1:?usage: archive_reproducible.sh DIST}") source=$(realpath "$(dirname "$0")/../../..")
command -v faketime >/dev/null && [ -e "$source/.git" ] || { echo "skipped: needs faketime and the Git repository"; exit 77; }
folder=$(mktemp -d)
trap 'rm -rf "$folder"' EXIT
copy=$folder/a-directory-whose-name-has-another-length

umask 077
expect_exit 0 git clone --shared --no-checkout "$source" "$copy"
git -C "$source" ls-files -z --cached --others --exclude-standard |
	tar -C "$source" -c --null --ignore-failed-read -T - | tar -C "$copy" -x --touch --no-same-permissions
expect_exit 0 env CCACHE_DISABLE=1 TZ=Pacific/Kiritimati NO_FAKE_STAT=1 faketime -f +400d "$copy/scripts/archive.sh" "$folder/dist"

second=$(<"$folder/out")
second=${second##*$'\n'} first=$dist/${second##*/}
cmp "$first" "$second" || fail "the archives differ:
$(for archive in "$first" "$second"; do
	tar -x -f "$archive" --to-command 'echo "$TAR_FILENAME $TAR_MODE $TAR_MTIME $(cksum)"'
done | sort | uniq -u | head -n 20)"
echo ok

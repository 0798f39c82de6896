# SPDX-License-Identifier: Apache-2.0
# Tells tests and linters what has changed since the commit in LOCKD_TEST_SINCE, so that they can omit the rest. Without
# the variable, or in a tree that lacks the commit, everything counts as changed. Paths are relative to the tree's root.

changed_root=$(realpath "${BASH_SOURCE[0]%/*}/../..")
changed_git() { git -C "$changed_root" -c core.quotePath=off "$@"; }

changes_are_known() {
	[ -n "${LOCKD_TEST_SINCE:-}" ] && changed_git cat-file -e "$LOCKD_TEST_SINCE^{commit}" 2>/dev/null
}

# changed_files [PATHSPEC...]: includes uncommitted and untracked files. Fails if the changes are not known.
changed_files() {
	changes_are_known && changed_git diff --name-only --no-renames "$LOCKD_TEST_SINCE" -- "$@" &&
		changed_git ls-files --others --exclude-standard -- "$@"
}

# has_same_commands DOCUMENT: at most its prose has changed.
has_same_commands() {
	local list=("$changed_root/tests/integration/manual/procedures.py" list "$1") old new
	old=$(set -o pipefail && changed_git show "$LOCKD_TEST_SINCE:$1" | "${list[@]}") &&
		new=$("${list[@]}" <"$changed_root/$1") && [ "$old" = "$new" ]
}

# is_unchanged PATHSPEC...: `commands:DOCUMENT` stands for the commands in a document. A pathspec that matches no file
# ends the script, because a change could never trigger its test.
is_unchanged() {
	local path changed
	changes_are_known || return 1
	changed_git ls-files --cached --others --exclude-standard --error-unmatch -- "${@#commands:}" >/dev/null || exit 1
	for path; do
		changed=$(changed_files "${path#commands:}") || return 1
		[ -z "$changed" ] || { [[ $path == commands:* ]] && has_same_commands "${path#commands:}"; } || return 1
	done
}

# omits WHAT PATHSPEC...: succeeds if the paths are unchanged, and then names the omitted checks for the summary.
omits() { is_unchanged "${@:2}" && echo "omitted: $1"; }

# keep_changed_files CONFIGURATION...: for a linter in the tree's root. Removes the unchanged paths from the array
# `files`, unless its configuration has changed, and ends the script if none remains.
keep_changed_files() {
	local changed
	[ . -ef "$changed_root" ] && omits "the unchanged files" "$@" || return 0
	changed=$(changed_files) || exit 1
	mapfile -t files < <(printf '%s\n' "${files[@]}" | grep -xF -e "$changed")
	echo "${#files[@]} of the files have changed"
	[ ${#files[@]} -gt 0 ] || exit 0
}

#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# style.sh ROOT [BUILD]: runs clang-format and clang-tidy on the C files whose paths are not in older-files.txt.
# BUILD supplies the compile commands. Passes are cached in BUILD/tidy until the file, a header or a check changes.
set -u
. "$(dirname "$0")/../harness/unknown_commands.bash"
root=${1:?usage: style.sh ROOT [BUILD]} build=${2:-}
here=$(cd "$(dirname "$0")" && pwd)
# shellcheck source=tests/harness/changed.bash
. "$here/../harness/changed.bash"
cd "$root" || exit 1
files=() sources=() headers=''
while read -r path; do
	files+=("$path")
	case $path in
	*.c) sources+=("$path") ;;
	*) headers+="${headers:+|}${path//./\\.}" ;;
	esac
done < <(find api bench cli client-lib common examples lockd raft tests tls gateways -name '*.[ch]' 2>/dev/null |
	grep -vxFf "$here/older-files.txt" | sort)
echo "${#files[@]} files that are not among the older ones"
[ ${#files[@]} -gt 0 ] || exit 1
# Other versions format some constructs differently and have other checks, so no source satisfies all of them.
for tool in clang-format-22 clang-tidy-22; do
	command -v $tool >/dev/null || { echo "skipped: $tool is not installed"; exit 77; }
done
failed=0

# Prints the sources among the files, and for each header among them one source that includes it. Fails if the build
# has not compiled a header. Ninja lists each object file, then its source, and then what that includes.
sources_to_check() {
	ninja -C "$build" -t deps | sed -E "s,^ +($PWD|$(realpath --relative-to="$build" .))/,," | awk '
		FILENAME == ARGV[1] {is_linted[$0] = 1; next}
		FILENAME == ARGV[2] {if ($0 in is_linted) print; else headers[$0] = unseen[$0] = 1; next}
		/: #deps/ {getline source; next}
		$0 in headers {delete unseen[$0]; if (source in is_linted) {print source; delete headers[$0]}}
		END {for (header in unseen) exit 1}' <(printf '%s\n' "${sources[@]}") <(printf '%s\n' "${files[@]}") -
}
count=${#files[@]}
keep_changed_files .clang-format .clang-tidy
if [ ${#files[@]} -lt "$count" ] && selected=$(sources_to_check); then
	mapfile -t sources < <(sort -u <<<"$selected" | grep .)
fi

clang-format-22 --style="file:$here/../../.clang-format" --dry-run -Werror "${files[@]}" || { echo "^ clang-format-22 -i FILE"; failed=1; }
[ ${#sources[@]} -gt 0 ] || exit $failed
# Prints a hash of clang-tidy's input: its configuration and the preprocessed file. Comments are included, because they
# may contain NOLINT.
reading() { # FILE
	local command=${compile[$1]:-}
	[ -n "$command" ] && { cat "$here/../../.clang-tidy" && eval "($command -E -P -CC)"; } 2>/dev/null | sha256sum | cut -c1-32
}
declare -A compile
unread=() readings=()
if [ -n "$build" ] && [ -e "$build/compile_commands.json" ]; then
	mkdir -p "$build/tidy"
	# clang-tidy checks a file once for each of its commands, but only other macros can give another result.
	jq 'unique_by([.file, (.command | scan(" -D[^ ]+"))])' "$build/compile_commands.json" \
		>"$build/tidy/compile_commands.json" || exit 1
	while read -r path command; do
		compile[$path]=$command
	done < <(jq -r --arg root "$PWD/" '.[] | (.file | ltrimstr($root)) + " cd " + (.directory | @sh) + " && "
		+ (.command | sub(" -o [^ ]+"; "") | sub(" -c "; " "))' "$build/compile_commands.json")
fi
for path in "${sources[@]}"; do
	reading=$(reading "$path")
	[ -n "$reading" ] && [ -e "$build/tidy/$reading" ] && continue
	unread+=("$path")
	[ -z "$reading" ] || readings+=("$build/tidy/$reading")
done
[ ${#unread[@]} -gt 0 ] || exit $failed
# Print only the errors: stderr just counts suppressed warnings, and each error has many notes.
set -o pipefail
if printf '%s\0' "${unread[@]}" |
	xargs -0 -n 4 -P "$(nproc)" clang-tidy-22 --quiet --config-file="$here/../../.clang-tidy" --header-filter="/($headers)$" \
		${build:+-p "$build/tidy"} 2>/dev/null | { grep -A 2 'error: ' || true; }; then
	[ ${#readings[@]} -eq 0 ] || touch "${readings[@]}"
else
	echo "^ clang-tidy-22 -p BUILD FILE says more"
	failed=1
fi
exit $failed

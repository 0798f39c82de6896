#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Lints the shell, Python and JavaScript files that are not listed in older-files.txt. mypy checks no tests.
#   scripts.sh ROOT shellcheck|flake8|mypy|eslint
set -euo pipefail
root=${1:?usage: scripts.sh ROOT shellcheck|flake8|mypy|eslint} tool=${2:?name a tool}
here=$(cd "$(dirname "$0")" && pwd)
# shellcheck source=tests/harness/changed.bash
. "$here/../harness/changed.bash"
cd "$root"

# select_files EXTENSIONS INTERPRETERS: sets `files` to the files with such an extension or such a #! line.
select_files() {
	local path line
	files=()
	while read -r path; do
		line=''
		[[ ${path##*/} == *.[ch] ]] || LC_ALL=C read -r -n 80 line <"$path" || true
		if [[ $path =~ \.($1)$ || $line =~ ^#!.*[/\ ]($2)( |$) ]]; then
			[[ $tool == mypy && $path =~ ^tests/|/test_ ]] || files+=("$path")
		fi
	done < <(find .ci bench cli debian examples scripts sdk setup.py systemd tests gateways -path bench/out -prune -o \
		-type f -print 2>/dev/null | grep -vxFf "$here/older-files.txt" | sort)
	echo "$tool: ${#files[@]} files"
	[ ${#files[@]} -gt 0 ]
}

case $tool in
shellcheck)
	select_files 'sh|bash' 'sh|bash'
	keep_changed_files .shellcheckrc
	printf '%s\0' "${files[@]}" | xargs -0 -n 8 -P "$(nproc)" shellcheck --format gcc
	;;
flake8)
	select_files py python3
	keep_changed_files .flake8
	flake8 --config "$here/../../.flake8" "${files[@]}"
	;;
mypy)
	select_files py python3
	# ctypes has no types for the results of its decorators.
	mypy --strict --allow-untyped-decorators --python-version 3.9 --cache-dir /dev/null sdk/python/lockd
	# The other programs import older modules, which have no annotations.
	mapfile -t files < <(printf '%s\n' "${files[@]}" | grep -v '^sdk/python/lockd/')
	[ ${#files[@]} -eq 0 ] || mypy --check-untyped-defs --follow-imports silent --scripts-are-modules \
		--cache-dir /dev/null "${files[@]}"
	;;
eslint)
	select_files js node
	keep_changed_files tests/lint/eslint.config.js tests/sdk/npm
	modules=$("$here/../sdk/npm/install.sh" --find) || {
		echo "$0: ESLint is not installed; run scripts/packages.sh" >&2
		exit 1
	}
	NODE_PATH=$modules "$modules/.bin/eslint" --config "$here/eslint.config.js" --max-warnings 0 "${files[@]}"
	;;
*)
	echo "$0: unknown tool: $tool" >&2
	exit 64
	;;
esac

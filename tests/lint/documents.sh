#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# What README, ARCHITECTURE and the decisions say can be found: the C example is examples/lock.c, every function named `x()` is
# defined or declared in the tree, and in the file it is ascribed to (`a.c`: `x()`), every file named with a path exists, every link leads somewhere,
# every promise (P1 …) is made in one place, every test, mutant and scenario named exists, and ANSWERS leaves no scenario out.
# The index of the decisions lists them all.
# What manual pages underline is marked so that scdoc sees it. No command has a secret among its arguments.
set -u
. "$(dirname "$0")/../harness/unknown_commands.bash"
root=${1:?usage: documents.sh ROOT}
cd "$root" || exit 1
failed=0
complain() { echo "$*"; failed=1; }

if [ -e README.md ]; then
	awk '/^```c$/ {on = 1; next} /^```$/ {on = 0} on' README.md >"${TMPDIR:-/tmp}/readme.$$"
	sed '/SPDX-License-Identifier/d' examples/lock.c | sed '1{/^\/\*.*\*\/$/d}' | diff -u - "${TMPDIR:-/tmp}/readme.$$" ||
		complain "README.md: the example differs from examples/lock.c"
	rm -f "${TMPDIR:-/tmp}/readme.$$"
	# The site's narrowest desktop layout, at 1,220 pixels, wraps code after about 83 columns. Its tabs are 4 wide.
	wide=$(expand -t 4 README.md | awk '/^```/ {code = !code} code && length > 80 {printf " %d", NR}')
	[ -z "$wide" ] || complain "README.md: code is wider than 80 columns in lines$wide"
fi

sources=$(find api common raft lockd client-lib cli gateways tests examples sdk \( -name '*.c' -o -name '*.h' -o -name '*.py' \) 2>/dev/null)
documents=$(find README.md docs examples raft lockd tests -name '*.md' 2>/dev/null)
[ -n "$sources" ] && [ -n "$documents" ] || { echo "no sources or no documents under $root"; exit 1; }
declare -A functions
for name in $(LC_ALL=C grep -ohP '\b\w+(?= ?\()' $sources | LC_ALL=C sort -u); do functions[$name]=yes; done
for document in $documents; do
	# Programs in fences may call what is the reader's own.
	prose=$(awk '/^```(c|python|java|sh)$/ {code = 1} !code {print} /^```$/ {code = 0}' "$document")
	for name in $(grep -oE '`?[a-z_][a-z0-9_]+\(\)' <<<"$prose" | tr -d '`()' | sort -u); do
		[ -n "${functions[$name]:-}" ] || complain "$document: no function $name()"
	done
	for path in $(grep -oP '(?<![\w/-])(api|common|raft|lockd|client-lib|cli|gateways|tests|docs|scripts|systemd|examples|cmake|sdk)/[A-Za-z0-9_./-]*[A-Za-z0-9_]' "$document" | sort -u); do
		[ -e "$path" ] || [ -e "$path.c" ] || compgen -G "*/include/$path" >/dev/null || compgen -G "$path*" >/dev/null || complain "$document: no file $path"
	done
	for promise in $(grep -oE '\bP[0-9]+\b' "$document" | sort -u); do
		made=$(grep -hoF "**$promise**" $documents | wc -l)
		[ "$made" -eq 1 ] || complain "$document: the promise $promise is made in $made places"
	done
	for link in $(grep -oE '\]\([^)]+\)' "$document" | sed 's/^](//; s/)$//; s/#.*//' | grep -v '^http'); do
		[ -e "$(dirname "$document")/$link" ] || complain "$document: the link to $link leads nowhere"
	done
	while read -r path name; do
		grep -qE "\b$name\(" "$path" 2>/dev/null || complain "$document: $path has no $name()"
	done < <(grep -oP '`[a-z][\w/-]*\.[ch]`: (`\w+\(\)`(, )?)+' "$document" | tr -d '`(),' | awk '{for (i = 2; i <= NF; i++) print substr($1, 1, length($1) - 1), $i}')
	for name in $(grep -oE '\btest_[a-z]+(_[a-z]+)*__[a-z0-9_]+' "$document" | sort -u); do
		[ -n "${functions[$name]:-}" ] || complain "$document: no test $name"
	done
	for name in $(grep -oP '\bmutants? \K[a-z]+(-[a-z]+)+(( and |, )[a-z]+(-[a-z]+)+)*' "$document" | sed 's/ and /\n/g; s/, /\n/g' | sort -u); do
		[ -e "tests/mutants/$name.patch" ] || complain "$document: no mutant $name"
	done
	# golden/ holds the text of each scenario, no more and no less (scenario.golden).
	for name in $(grep -oE '\bq[0-9]{2}[a-z]?_[a-z0-9_]+' "$document" | sort -u); do
		[ -e "tests/scenarios/golden/$name.txt" ] || complain "$document: no scenario $name"
	done
done
# scdoc underlines `_N_` only where a word begins: `128+_N_` is printed as it stands here.
for page in $(find docs -name '*.scd' 2>/dev/null); do
	plain=$(awk '/^[ \t]*```/ {code = !code} !code' "$page" | grep -oE '[[:alnum:]+]+_[[:alnum:]]_')
	[ -z "$plain" ] || complain "$page: underscores would be printed in $plain"
done
# A man page defines each callback type as its public header does, apart from white space.
pages=$(cat docs/man/*.3.scd 2>/dev/null | tr -d '[:space:]')
while IFS= read -r -d '' definition; do
	[[ $pages == *"${definition//[[:space:]]/}"* ]] || complain "no man page defines this callback type: $definition"
done < <(grep -hozP '(?m)^typedef [^;{]*\([^;]*;' client-lib/include/lockd/*.h)
secret_argument="(-H|--header) *[\"']Authorization:|--oauth2-bearer|redis-cli.* (-a|--pass) |--from-literal[= ]\\S*(token|password|users)"
! grep -rIiE -- "$secret_argument" README.md docs examples sdk containers scripts 2>/dev/null | grep . ||
	complain "every account can read these arguments; pass the secret in a file, a pipe or a variable"
if [ -e docs/internals/ANSWERS.md ]; then
	for text in tests/scenarios/golden/*.txt; do
		grep -qF -- "--scenario $(basename "$text" .txt)" docs/internals/ANSWERS.md || complain "docs/internals/ANSWERS.md: leaves $(basename "$text" .txt) out"
	done
fi
for record in docs/adr/[0-9]*.md; do
	[ -e "$record" ] || continue
	grep -qsF "(${record##*/})" docs/adr/README.md || complain "docs/adr/README.md: leaves ${record##*/} out"
done
exit $failed

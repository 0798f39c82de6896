#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# readme.sh BUILD SOURCE: installs BUILD and runs the commands in README.md in order, starting at "A first lock",
# and then its opening example, its Python program and its table of tasks. tests/platforms/readme_steps.sh runs the
# other commands before that section.
. "$(dirname "$0")/../harness/doc_commands.bash"
build=$(realpath "$1") source=$(realpath "$2")
doc_isolate "$(realpath "$0")" "$build" "$source"
doc_install "$build"

version=$(lockctl --version | grep -oE '[0-9]+(\.[0-9]+){2}')
grep -qF "version $version." "$source/README.md" || fail "README.md does not name the version $version"

# block LANGUAGE: prints the README's code in that language.
block() { awk -v fence='```'"$1" '/^```/ {on = $0 == fence; next} on' "$source/README.md"; }
mask_tokens() { sed -E 's/\b[0-9]{18,}\b/TOKEN/' "$@"; }

doc_commands "$source/README.md" "## A first lock" >typed
[ "$(grep -c . typed)" -ge 5 ] || fail "README.md shows no commands"
ln -s "$source/examples" examples
timeout $patience bash -ex typed >out 2>&1 </dev/null || fail "a command of README.md ends with $?"
grep -qx 'my turn' out || fail "the first lock"
steps=$'token TOKEN\nstep 1\nstep 2\nstep 3'
[ "$(mask_tokens out | grep -E '^(token|step) ')" = "$steps" ] || fail "the output of the C program"
[ -s lockd-certs/hosts/n3.example/web/user-app.crt ] || fail "the files of the secured cluster"
doc_await '^export LOCKD_GATEWAYS=http://127.0.0.1:7680$' out
curl -fsS --retry 30 --retry-delay 1 --retry-connrefused http://127.0.0.1:7680 >out 2>&1 || fail "the status page"

block console | sed -n 's/^\$ //p' >opening
timeout $patience bash -e opening >out 2>&1 </dev/null && [ -s out ] || fail "the opening example"
[ "$(mask_tokens out)" = "$(block console | grep -v '^\$ ' | mask_tokens)" ] || fail "the output of the opening example"

if [ -z "$sanitize" ]; then # Python cannot load a library with a sanitizer.
	block python >example.py
	PYTHONPATH=$source/sdk/python timeout $patience python3 -B example.py >out 2>&1 || fail "the Python program ends with $?"
	[ "$(mask_tokens out)" = "$steps" ] || fail "the output of the Python program"
fi

# The placeholders in the table are valid names. Those for commands become programs.
mkdir programs
for program in COMMAND backup.sh; do
	printf '#!/bin/sh\necho "ran under a lock"\n' >programs/$program
	chmod +x programs/$program
done
# shellcheck disable=SC2016 # The backquotes are Markdown.
sed -n 's/^| .* | `\(lockctl .*\)` |$/\1/p' "$source/README.md" >tasks
PATH=$work/programs:$PATH timeout $patience bash -ex tasks >out 2>&1 </dev/null || fail "a task of README.md ends with $?"
[ "$(grep -cx 'ran under a lock' out)" = "$(grep -c ' -- ' tasks)" ] && [ -s tasks ] || fail "the commands of the tasks"

# lint.documents compares the C block with examples/lock.c, which has run above.
! grep '^```.' "$source/README.md" | grep -vxE '```(sh|c|console|python)' ||
	fail "README.md has an example that this test does not run"
echo ok

#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# readme.sh BUILD SOURCE: installs BUILD and runs the commands in README.md in order, starting at "A first lock".
. "$(dirname "$0")/../harness/doc_commands.bash"
build=$(realpath "$1") source=$(realpath "$2")
doc_isolate "$(realpath "$0")" "$build" "$source"
doc_install "$build"

doc_commands "$source/README.md" "## A first lock" >typed
[ "$(grep -c . typed)" -ge 10 ] || fail "README.md shows no commands"
ln -s "$source/examples" examples
timeout 60 bash -ex typed >out 2>&1 </dev/null || fail "a command of README.md ends with $?"
grep -qx 'my turn' out || fail "the first lock"
[ "$(grep -cE '^token [0-9]+$' out)" = 2 ] || fail "the tokens of the command and of the C program"
[ "$(grep -c '^127.0.0.1:76[123]0 ' out)" = 3 ] || fail "three nodes"
[ -s monday.lockd ] || fail "the backup"
echo ok

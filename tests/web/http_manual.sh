#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# http_manual.sh BUILD SOURCE: runs the commands in docs/HTTP.md in order against a single node.
. "$(dirname "$0")/../integration/harness/doc_commands.bash"
build=$(realpath "$1") source=$(realpath "$2")
doc_isolate "$(realpath "$0")" "$build" "$source"
doc_install "$build"

doc_commands "$source/docs/HTTP.md" >typed
[ "$(grep -c . typed)" -ge 20 ] || fail "HTTP.md shows no commands"

# The first command opens the shell that reads the others.
read -r start <typed
[[ $start = 'lockctl dev -- bash '* ]] || fail "HTTP.md does not begin with lockctl dev"
sed -i 1d typed

# The commands also end if they reach a read-only gateway, which refuses every write.
lockctl dev -- lockd-web 2>read-only.log &
read_only=$!
doc_await 'listening on' read-only.log
LOCKD_GATEWAYS=http://127.0.0.1:7680 timeout "$patience" bash typed >out 2>&1 </dev/null
[ $? != 124 ] || fail "the commands do not end with a read-only gateway"
grep -q '^{"error"' out || fail "the commands do not show the error"
kill $read_only
wait $read_only

timeout $((2 * patience)) bash -c "$start" <<<'bash -e -o pipefail -x typed </dev/null' >out 2>&1 ||
	fail "a command of HTTP.md ends with $?"
grep -qE '^node 1: leader, 0 entries behind$' out || fail "the nodes"
grep -qE '^lease with token [0-9]+, safe for [0-9]{4} ms$' out || fail "the lease"
grep -qE '^token [0-9]+, safe for [0-9]{4} ms$' out || fail "the lock"
grep -qE '^request 1 has token [0-9]+$' out || fail "the batch"
grep -qx '10.0.0.1:80' out || fail "the election"
grep -qx 'event: leader' out || fail "the observer"
grep -q '^{"error"' <(grep -v 'no such lock' out) && fail "an order was refused"
echo ok

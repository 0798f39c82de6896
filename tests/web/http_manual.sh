#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# http_manual.sh BUILD SOURCE: runs the commands in docs/HTTP.md in order against a single node.
. "$(dirname "$0")/../integration/harness/doc_commands.bash"
build=$(realpath "$1") source=$(realpath "$2")
doc_isolate "$(realpath "$0")" "$build" "$source"
doc_install "$build"

/usr/local/sbin/lockd 2>lockd.log &
lockctl lock ready --wait "${patience}s" -- true || fail "no cluster"
doc_commands "$source/docs/HTTP.md" >typed
[ "$(grep -c . typed)" -ge 20 ] || fail "HTTP.md shows no commands"

# The commands also end if they reach a read-only gateway, which refuses every write.
lockd-web 2>read-only.log &
read_only=$!
until curl -s http://127.0.0.1:7680 >/dev/null; do sleep 0.05; done
grep -v '^lockd-web ' typed >refused
timeout "$patience" bash refused >out 2>&1 </dev/null
[ $? != 124 ] || fail "the commands do not end with a read-only gateway"
grep -q '^{"error"' out || fail "the commands do not show the error"
kill $read_only
wait $read_only

# The first block starts lockd-web in the background. Wait until it listens before the next command runs.
sed -i 's/^lockd-web .*&$/&\nuntil curl -s http:\/\/127.0.0.1:7680 >\/dev\/null; do sleep 0.05; done/' typed
timeout $((2 * patience)) bash -e -o pipefail -x typed >out 2>&1 </dev/null || fail "a command of HTTP.md ends with $?"
grep -qE '^node 1: leader, 0 entries behind$' out || fail "the nodes"
grep -qE '^lease with token [0-9]+, safe for [0-9]{4} ms$' out || fail "the lease"
grep -qE '^token [0-9]+, safe for [0-9]{4} ms$' out || fail "the lock"
grep -qx '10.0.0.1:80' out || fail "the election"
grep -qx 'event: leader' out || fail "the observer"
grep -q '^{"error"' <(grep -v 'no such lock' out) && fail "an order was refused"
echo ok

#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# http_manual.sh BUILD SOURCE: runs the commands in docs/HTTP.md in order against a single node.
. "$(dirname "$0")/../integration/harness/doc_commands.bash"
build=$(realpath "$1") source=$(realpath "$2")
doc_isolate "$(realpath "$0")" "$build" "$source"
doc_install "$build"

/usr/local/sbin/lockd 2>lockd.log &
lockctl lock ready --wait 10s -- true || fail "no cluster"
doc_commands "$source/docs/HTTP.md" >typed
[ "$(grep -c . typed)" -ge 20 ] || fail "HTTP.md shows no commands"
# The first block starts lockd-web in the background. Wait until it listens before the next command runs.
sed -i 's/^lockd-web .*&$/&\nuntil curl -s http:\/\/127.0.0.1:7680 >\/dev\/null; do sleep 0.05; done/' typed
timeout 60 bash -e -o pipefail -x typed >out 2>&1 </dev/null || fail "a command of HTTP.md ends with $?"
grep -qE '^node 1: leader, 0 entries behind$' out || fail "the nodes"
grep -qE '^lease with token [0-9]+, safe for [0-9]{4} ms$' out || fail "the lease"
grep -qE '^token [0-9]+, safe for [0-9]{4} ms$' out || fail "the lock"
grep -qx '10.0.0.1:80' out || fail "the election"
grep -qx 'event: leader' out || fail "the observer"
grep -q '^{"error"' <(grep -v 'no such lock' out) && fail "an order was refused"
echo ok

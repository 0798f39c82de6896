#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# security_manual.sh BUILD SOURCE: runs the commands in docs/SECURITY.md, which enable TLS in a running cluster. Checks
# that no lock is lost, and that a client without a certificate is rejected afterwards. Its
# gateways serve a user over TLS; a failure of curl or of `lockctl show` ends the commands.
. "$(dirname "$0")/../harness/doc_commands.bash"
build=$(realpath "$1") source=$(realpath "$2")
doc_isolate "$(realpath "$0")" "$build" "$source"
doc_install "$build"

doc_commands "$source/docs/SECURITY.md" >typed
[ "$(grep -c . typed)" -ge 30 ] || fail "SECURITY.md shows no commands"
timeout 200 bash -ex typed >out 2>&1 </dev/null || fail "a command of SECURITY.md ends with $?"
for line in 'a program without TLS kept its lock' 'a program with TLS kept its lock' \
	'a client without a certificate is rejected'; do
	grep -qx "$line" out || fail "not said: $line"
done
[ "$(grep -cx 'the configuration is valid' out)" -ge 3 ] || fail "the files with node-principal were not checked"
! grep -E 'cannot reload the configuration|node-principal' host?/lockd.log || fail "node-principal was not accepted"
[ "$(grep -cE '^ +[123] require$' out)" = 3 ] || fail "not all nodes require TLS, or somebody is in without"
for i in 1 2 3; do
	for _ in $(seq 100); do
		grep -q 'TLS: mode=require trigger=files' "host$i/lockd.log" && continue 2
		sleep 0.1
	done
	fail "node $i has not read its new files: $(tail -n 3 "host$i/lockd.log")"
done
echo ok

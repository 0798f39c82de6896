#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Checks that a backup of the first release can be restored: all locks are free, and fencing tokens are greater than
# those of the old cluster.
. "$(dirname "$0")/fixture.bash"
cluster_begin "$1" 1
unpack backup three/facts three/last-token
expect_exit 0 "$lockctl" backup --verify "$folder/backup"
expect_exit 0 "$bin/lockd/lockd" restore "$folder/backup" --data "$folder/node1" --node 1 \
	--listen-peer "127.0.0.1:${peer_port[1]}" --listen-client "127.0.0.1:${client_port[1]}" --yes
expect_text "$folder/out" 'sessions +4'
node_start 1
cluster_wait_leader >/dev/null || fail "no leader"
expect_exit 0 "$lockctl" cluster resume --yes
[ "$($lockctl session ls --json | jq '.sessions | length')" -eq 0 ] || fail "sessions are left: $($lockctl session ls)"
{
	jq -r 'select(.token) | "\(.name) \(.token)"' "$folder/three/facts"
	echo "work/file $(<"$folder/three/last-token")"
} >"$folder/locks"
while read -r name before; do
	after=$($lockctl lock "$name" --try -- sh -c 'echo $LOCKD_TOKEN') || fail "$name is not free"
	[ "$after" -gt "$before" ] || fail "$name: token $after after $before"
done <"$folder/locks"
[ "$(wc -l <"$folder/locks")" -eq 5 ] || fail "not the locks that there were: $(cat "$folder/locks")"
echo ok

#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# leases_data.sh BUILD RELEASE: checks that a data directory and a backup that the release wrote open without loss. See
# make_leases_fixture.sh for their contents.
. "$(dirname "$0")/leases.bash"
cluster_begin "$1" 1
release=$2
tar -C "$folder" -xJf "$(dirname "$0")/$release.tar.xz" || fail "cannot unpack the fixture"

expect_exit 0 "$bin/lockd/lockd" check "$folder/node1"
node_start 1
cluster_wait_leader >/dev/null || fail "no leader"
expect_populated "$folder/facts"
expect_leases "$folder/lease-facts"
update_leases
lease_facts lockctl >"$folder/updated"
# The directory now has rows and log entries of both releases.
node_kill 1
node_start 1
cluster_wait_leader >/dev/null || fail "no leader after the restart"
expect_populated "$folder/facts"
expect_leases "$folder/updated"
if release_has_updates; then
	expect_exit 0 lockctl lease release 'lease/{g2}' --request-id first
	expect_exit 1 lockctl show 'lease/{g2}'
fi
node_kill 1

# The longest TTL is that of an update. In the backup of 026181a, it is that of a refused acquire.
expect_exit 0 "$bin/lockd/lockd" reset --data "$folder/node1" --yes
expect_exit 0 "$bin/lockd/lockd" restore "$folder/backup" --data "$folder/node1" --node 1 --yes \
	--listen-peer "127.0.0.1:${peer_port[1]}" --listen-client "127.0.0.1:${client_port[1]}"
expect_text "$folder/out" 'grants no locks for 7200 s'
node_start 1
eventually lockctl cluster resume --yes || fail "cannot end the waiting period"
before=$(jq -r 'select(.name == "moved-lease") | .token' "$folder/lease-facts")
after=$(lockctl lease acquire moved-lease --wait $patience) || fail "moved-lease is not free after the restore"
[ "$after" -gt "$before" ] || fail "moved-lease has token $after after $before"

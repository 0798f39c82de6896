#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# make_leases_fixture.sh BUILD OLD_BUILD: writes 026181a.tar.xz for leases_data.sh. The archive contains the data
# directory of a killed node with three groups (checkpoints and later log entries), a backup, and the output of
# group_facts and lease_facts.
. "$(dirname "$0")/leases.bash"
# Sessions record the host name, so the programs run in a namespace with a neutral one.
[ "$(hostname)" = example ] || exec unshare --map-root-user --uts sh -c 'hostname example && exec "$@"' sh "$0" "$@"
cluster_begin "$1" 1
export old=$2
old_node_start 1 --groups 3 --checkpoint-log-entries 16 --trailing-log-entries 4
place_tags
populate
populate_leases
group_facts old_lockctl >"$folder/facts"
lease_facts old_lockctl >"$folder/lease-facts"
expect_exit 0 old_lockctl backup "$folder/backup"
for g in 1 2 3; do expect_exit 0 old_lockctl lease renew "lease/{g$g}" "$(token_of "lease/{g$g}")"; done
node_kill 1
# With this file, the timers would count the time since now for as long as this machine is not rebooted.
rm "$folder/node1/write-time"
tar -C "$folder" --owner=0 --group=0 --numeric-owner -cSJf "$(dirname "$0")/026181a.tar.xz" node1 backup facts lease-facts

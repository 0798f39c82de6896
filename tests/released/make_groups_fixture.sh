#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# make_groups_fixture.sh BUILD OLD_BUILD: writes 27a7588.tar.xz for groups_data.sh. The archive contains the data
# directory of a killed node with three groups (checkpoints and later log entries), a backup, and the output of
# group_facts.
. "$(dirname "$0")/groups.bash"
# Sessions record the host name, so the programs run in a namespace with a neutral one.
[ "$(hostname)" = example ] || exec unshare --map-root-user --uts sh -c 'hostname example && exec "$@"' sh "$0" "$@"
cluster_begin "$1" 1
export old=$2
old_node_start 1 --groups 3 --checkpoint-log-entries 16 --trailing-log-entries 4
place_tags
populate
diverge_rules
group_facts old_lockctl >"$folder/facts"
expect_exit 0 old_lockctl backup "$folder/backup"
expect_exit 0 old_lockctl lock 'short-cooldown/{g2}' --once-per 2s -- true
hold 'max-hold/{g3}' --ttl 1h --max-hold 2s
node_kill 1
tar -C "$folder" --owner=0 --group=0 --numeric-owner -cSJf "$(dirname "$0")/27a7588.tar.xz" node1 backup facts

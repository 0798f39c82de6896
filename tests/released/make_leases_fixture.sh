#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# make_leases_fixture.sh BUILD RELEASE: builds the release from Git history and writes RELEASE.tar.xz. Later releases
# must be compatible with an archive, so do not replace one. It contains:
#
#   node1                the data directory of a killed node with three groups (checkpoints and later log entries)
#   backup               a backup of that node
#   facts, lease-facts   the output of group_facts and lease_facts
#   old                  lockd, lockctl, liblockd and the programs in $library_programs, laid out as a build directory;
#                        the archive of 026181a lacks them
. "$(dirname "$0")/leases.bash"
# Sessions record the host name, so the programs run in a namespace with a neutral one.
[ "$(hostname)" = example ] || exec unshare --map-root-user --uts sh -c 'hostname example && exec "$@"' sh "$0" "$@"
cluster_begin "$1" 1
release=$2 old=$folder/old

here=$(realpath "$(dirname "$0")") commit=$release build=$folder
cflags="-Os -ffile-prefix-map=$build/$commit/="
. "$here/history.bash"
build_release lockd lockctl
mkdir -p "$old"/{lockd,cli,client-lib}
for file in lockd/lockd cli/lockctl client-lib/liblockd.so.0; do
	strip -o "$old/$file" "$source/build/$file" || fail "$file was not built"
done
# The sources of these tests are the present ones, and the headers and the library are those of the release.
for program in "${library_programs[@]}"; do
	(cd "$here/../.." && cc -Os -s -pthread -D_GNU_SOURCE -I. -I"$source/client-lib/include" -I"$source/api/include" \
		"tests/integration/$program.c" "$old/client-lib/liblockd.so.0" -o "$old/${program#*/}") ||
		fail "cannot compile $program"
done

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
tar -C "$folder" --owner=0 --group=0 --numeric-owner -cSJf "$here/$release.tar.xz" node1 backup facts lease-facts old

#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# snapshot_without_space.sh BUILD: the leader's file system has no free inode when a follower needs a snapshot. The
# follower catches up, the leader hands over once, and it counts again after the repair. Then a mount hides its files.
. "$(dirname "$0")/../harness/test.bash"
. "$(dirname "$0")/../harness/mount.bash"
cluster_begin "$1" 3
trap mount_clean EXIT
mount_or_skip

start() { node_start "$1" --checkpoint-log-entries 16 --trailing-log-entries 16; }
health() { $lockctl health --json | jq -e "$1"; }
await() { eventually "$@" || fail "timed out: $*: $($lockctl health)"; }

mkdir "$folder/node1"
mount -t tmpfs -o size=64m,nr_inodes=32 tmpfs "$folder/node1" || fail "mount failed"
mounts+=("$folder/node1")
for i in 1 2 3; do start $i; done
expect_exit 0 "$lockctl" health --wait $patience
await "$lockctl" cluster transfer 1
expect_exit 0 "$lockctl" health --can-stop 3 --wait $patience # The probe of node 1 has created its file by then.
node_kill 3
for i in {1..30}; do expect_exit 0 "$lockctl" lock "job$i" -- true; done
touch "$folder"/node1/other{1..32} 2>/dev/null
start 3
await health '.excluded == [{"node": 1, "cause": "disk-full"}] and .groups[0].leader != 1'
expect_exit 1 "$lockctl" health --can-stop 2
expect_text "$folder/out" '^node 1 is unable to write to its disk; free space or inodes'
expect_text "$folder/node1.log" 'cannot write a snapshot to the disk.*No space left'
await states_agree 3
term=$($lockctl health --json | jq '.groups[0].term')

sleep 6 # longer than the failure counts by itself
health '.excluded == [{"node": 1, "cause": "disk-full"}]' >/dev/null || fail "node 1 counts although it has no inode"
rm "$folder"/node1/other*
await health ".health == \"ok\" and .groups[0].term == $term"

mount -t tmpfs -o ro tmpfs "$folder/node1" || fail "mount failed"
await health '.excluded == [{"node": 1, "cause": "data-missing"}]'
expect_exit 0 "$lockctl" lock hidden -- true
await states_agree 3
umount "$folder/node1"
await health '.health == "ok"'
echo ok

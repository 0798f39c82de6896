#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# recover_incomplete.sh BUILD: a node does not start with a log that may lack entries, but `lockd recover` accepts it.
. "$(dirname "$0")/../harness/test.bash"
cluster_begin "$1" 1
lockd=$bin/lockd/lockd data=$folder/node1
flags=(--data "$data" "${peer_flags[@]}")

take() { "$lockctl" lock job --wait "${patience}s" -- printenv LOCKD_TOKEN; }
# use DIRECTORY [FILE...]: the node gets a copy of the directory, with these files from the start of the test.
use() {
	rm -r "$data" && cp -a "$folder/$1" "$data" || fail "cannot copy $1"
	for file in "${@:2}"; do cp "$folder/early/$file" "$data"; done
}
refuses_to_start() {
	expect_exit 1 timeout $patience "$lockd" "${flags[@]}"
	expect_text "$folder/err" "$1.*must not vote.*lockd recover"
}
# recovers CAUSE WARNING
recovers() {
	refuses_to_start "$1"
	expect_exit 64 "$lockd" recover "${flags[@]}"
	expect_text "$folder/out" "$2"
	refuses_to_start "$1" # The preview has created a new WAL.
	expect_exit 0 "$lockd" recover "${flags[@]}" --yes
	expect_exit 0 "$lockd" check "$data"
	node_start 1 || fail "the recovered node does not start"
	eventually "$lockctl" cluster resume --yes || fail "cannot end the waiting period"
	[ "$(take)" -gt "$last" ] || fail "a token is not greater than $last"
	node_kill 1
}

export LOCKD_CONF_RESERVE_MIB=0 LOCKD_CONF_CHECKPOINT_LOG_ENTRIES=100
node_start 1
take || fail "no lock"
freeze "${node_pid[1]}"
cp -a "$data" "$folder/early"
thaw "${node_pid[1]}"
take || fail "no lock"
freeze "${node_pid[1]}"
cp -a "$data" "$folder/late"
thaw "${node_pid[1]}"
has_checkpoint() { take && "$lockctl" status --json | jq -e '.nodes[0].checkpoint | tonumber > 50'; }
eventually has_checkpoint || fail "no checkpoint"
last=$(take) || fail "no lock"
node_kill 1
cp -a "$data" "$folder/crashed"

echo "sqlite3 copies the WAL into the database and removes it."
python3 -c 'import sqlite3, sys
database = sqlite3.connect(sys.argv[1])
database.execute("pragma integrity_check").fetchall()
database.close()' "$data/raft.db" && [ ! -e "$data/raft.db-wal" ] || fail "the WAL is still there"
recovers 'raft.db-wal is missing' 'No entry is known to be missing'

echo "A copy has read the log before the superblock."
use late raft.db raft.db-wal
recovers 'were acknowledged' 'lacks at least [0-9]+ of the entries'

echo "A copy has read the log and the superblock before the checkpoint."
use crashed superblock raft.db raft.db-wal
recovers 'covers entries up to' 'No entry is known to be missing'

echo "A corrupt WAL is refused."
use late
printf x | dd of="$data/raft.db-wal" bs=1 seek=1 conv=notrunc status=none
expect_exit 65 "$lockd" recover "${flags[@]}" --yes
expect_text "$folder/err" 'raft.db-wal is corrupt'
echo ok

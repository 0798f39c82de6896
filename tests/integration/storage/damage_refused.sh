#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Folders that nobody may take for a member's: a damaged one where that is not allowed, a damaged one of another cluster, an
# empty one, a second process with the same folder or with the same number. Each is refused in words, and none has a vote.
. "$(dirname "$0")/../harness/test.bash"
cluster_begin "$1" 3
lockd=$bin/lockd/lockd
for i in 1 2 3; do node_start $i; done
leader=$(cluster_wait_leader) || fail "no leader"
[ "$leader" != 3 ] || $lockctl cluster transfer 1 >/dev/null || fail "leadership was not handed over"
data=$folder/node3
expect_exit 0 $lockctl lock kept -- true
agree() { $lockctl status --json | jq -e '[.nodes[] | "\(.status) \(.applied) \(.state_hash)"] | length == 3 and (unique | length == 1)'; }
says() { grep -qF -- "$2" "$1"; }
flags=(--node 3 --listen-peer 127.0.0.1:0 --listen-client 127.0.0.1:0 "${peer_flags[@]}")
eventually agree || fail "the nodes differ: $($lockctl status)"

# The same folder twice.
expect_exit 1 timeout $patience "$lockd" "${flags[@]}" --data "$data"
expect_text "$folder/err" "the data directory $data is in use by process ${node_pid[3]}: stop that process"

# The same number twice: with an empty folder, and with a damaged copy of that of a member which is well.
stranger() { # DATA WORDS
	local pid
	: >"$folder/stranger.log"
	"$lockd" "${flags[@]}" --data "$1" >"$folder/stranger.log" 2>&1 &
	pid=$!
	eventually says "$folder/stranger.log" "$2" || fail "a second node 3 is not told '$2': $(cat "$folder/stranger.log")"
	sleep 2 # longer than any leader would wait for a member that it has lost
	eventually agree || fail "the real node 3 has suffered: $($lockctl status)"
	kill $pid
	wait $pid
}
stranger "$folder/empty" 'node 3 has a different data directory than when it joined'
node_kill 3
cp -a "$data" "$folder/copy"
node_start 3
eventually agree || fail "node 3 does not come back: $($lockctl status)"
: >"$folder/copy/raft.db"
stranger "$folder/copy" 'node 3 is replacing its corrupt data directory'
cat "$folder"/node[12].log >"$folder/told"
expect_text "$folder/told" 'refused a node: .*node 3 is replacing its corrupt data directory'

# Not where the configuration forbids it.
node_kill 3
cp -a "$data" "$folder/kept"
: >"$data/raft.db"
expect_exit 1 timeout $patience "$lockd" "${flags[@]}" --data "$data" --repair no
expect_text "$folder/err" "^lockd: $data/raft.db is corrupt: it is empty; the data directory was left unchanged because of .repair = no."
[ ! -e "$data/damaged-1" ] && [ -s "$data/raft.db-wal" ] || fail "files were moved: $(ls -R "$data")"

# Not for the ninth time, unless somebody has looked.
mkdir "$data"/damaged-{1..8}
expect_exit 1 timeout $patience "$lockd" "${flags[@]}" --data "$data"
expect_text "$folder/err" "^lockd: $data/raft.db is corrupt: it is empty; no repair was started, because $data already contains the corrupt files of 8 earlier repairs"
[ ! -e "$data/past" ] && [ -s "$data/raft.db-wal" ] || fail "files were moved: $(ls -R "$data")"
expect_exit 65 "$lockd" check "$data"
expect_text "$folder/out" 'already contains the corrupt files of 8 earlier repairs'

# A damaged folder of another cluster joins neither that one, which is not here, nor this one.
rm -rf "$data"
"$lockd" --node 3 --data "$data" --listen-client 127.0.0.1:0 --listen-peer 127.0.0.1:0 >"$folder/other.log" 2>&1 &
other=$!
eventually says "$folder/other.log" role=leader || fail "the other cluster was not founded: $(cat "$folder/other.log")"
kill -KILL $other
wait $other 2>/dev/null
: >"$data/state.db"
node_start 3
eventually says "$data.log" "node 3 is being repaired and can only rejoin its original cluster, but node 1 is not in that cluster" ||
	fail "node 3 does not say that it is in the wrong place: $(cat "$data.log")"
[ -e "$data/damaged-1/state.db" ] || fail "nothing was set aside: $(ls -R "$data")"

# Neither it nor an empty folder has a vote.
has_no_leader() { [ -z "$(cluster_leader)" ]; }
votes_not() {
	node_kill 2
	eventually has_no_leader || fail "there is a leader with $1: $($lockctl status)"
	if $lockctl --timeout 3s lock kept -- true 2>"$folder/err"; then fail "a lock was granted with $1"; fi
	has_no_leader || fail "there is a leader with $1: $($lockctl status)"
	node_start 2
	cluster_wait_leader >/dev/null || fail "no leader after node 2 is back"
}
votes_not "a folder of another cluster"
node_kill 3
rm -rf "$data"
: >"$data.log"
node_start 3
eventually says "$data.log" 'node 3 has a different data directory than when it joined' ||
	fail "node 3 is not told: $(cat "$data.log")"
votes_not "an empty folder"

# What was moved away has lost nothing.
node_kill 3
rm -rf "$data"
mv "$folder/kept" "$data"
node_start 3
eventually agree || fail "node 3 does not come back: $($lockctl status)"
echo ok

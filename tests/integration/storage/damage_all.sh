#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Nobody is left who could restore a node: all three are damaged in one night, or there is only one. No empty cluster is
# founded, and the nodes say what an operator can do.
. "$(dirname "$0")/../harness/test.bash"
cluster_begin "$1" 3
lockd=$bin/lockd/lockd
for i in 1 2 3; do node_start $i; done
cluster_wait_leader >/dev/null || fail "no leader"
expect_exit 0 $lockctl lock kept -- true

for i in 1 2 3; do node_kill $i; done
: >"$folder/node1/raft.db"
rm "$folder/node2/superblock"
: >"$folder/node3/state.db"
for i in 1 2 3; do
	: >"$folder/node$i.log"
	node_start $i
done
waits() { [ "$(cat "$folder"/node?.log | grep -cE 'not bootstrapping a cluster: reason="the data directories of all listed nodes were corrupt.* next="[^"]*lockd restore')" -eq 3 ]; }
eventually waits || fail "the nodes do not say that they wait: $(cat "$folder"/node?.log)"
! grep -qE 'bootstrapping the cluster|event=founded|role=leader' "$folder"/node?.log || fail "a cluster was founded"
[ -z "$(cluster_leader)" ] || fail "there is a leader: $($lockctl status)"
for i in 1 2 3; do [ -d "$folder/node$i/damaged-1" ] || fail "node $i has nothing set aside: $(ls "$folder/node$i")"; done

# Not even with one of them empty: it may be that which would found a cluster.
node_kill 1
rm -rf "$folder/node1"
: >"$folder/node1.log"
node_start 1
sees() { grep -q 'not bootstrapping a cluster: reason="a listed node already belongs to a cluster"' "$folder/node1.log"; }
eventually sees || fail "node 1 does not say why it founds no cluster: $(cat "$folder/node1.log")"
grep -q 'can only rejoin its original cluster' "$folder"/node[23].log || fail "nodes 2 and 3 do not refuse an empty node"

# A node of its own.
data=$folder/alone
"$lockd" --data "$data" --listen-client 127.0.0.1:0 --listen-peer 127.0.0.1:0 >"$folder/alone.log" 2>&1 &
alone=$!
leads() { grep -q 'role=leader' "$folder/alone.log"; }
eventually leads || fail "the node alone does not serve: $(cat "$folder/alone.log")"
kill -KILL $alone
wait $alone 2>/dev/null
: >"$data/raft.db"
before=$(ls "$data")
expect_exit 1 timeout $patience "$lockd" --data "$data" --listen-client 127.0.0.1:0 --listen-peer 127.0.0.1:0
expect_text "$folder/err" "^lockd: $data/raft.db is corrupt: it is empty; the data directory was left unchanged, because a repair needs another node and no peer is configured.*restore a backup with .lockd restore."
[ "$(ls "$data")" = "$before" ] || fail "files were moved: $(ls -R "$data")"
echo ok

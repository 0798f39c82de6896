#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# recover_live_cluster.sh BUILD: `lockd recover` and `lockd restore` refuse to supersede a cluster that has a leader.
# Nodes 1 and 2 are voters, and nodes 3 and 4 are learners.
. "$(dirname "$0")/../harness/superseded.bash"
cluster_begin "$1" 5
lockd=$bin/lockd/lockd

peers_are 1 2
endpoints_are 1 2
for i in 1 2; do node_start $i --groups 2; done
for i in 3 4; do
	peers_are 1 2 $i
	node_start $i
	add_node $i --learner
done
eventually states_agree 4 || fail "the learners do not catch up"
expect_exit 0 "$lockctl" backup "$folder/backup"
node_kill 4 TERM
forget_logs

echo "A recovery is refused, and changes neither the directory nor the cluster."
cp -a "$folder/node4" "$folder/learner"
expect_exit 69 "$lockd" recover --node 4 --data "$folder/node4" --yes "${patient[@]}"
expect_text "$folder/out" "node [12] .*running, node [12] LEADS group 1"
expect_text "$folder/err" 'still serving \(node [12] leads Raft group 1\).*lockctl cluster recover.*--supersede'
diff -r "$folder/learner" "$folder/node4" || fail "the refusal has changed the directory"
expect_exit 64 "$lockd" recover --node 4 --data "$folder/node4" "${patient[@]}"
expect_text "$folder/out" 'LEADS group 1'
expect_text "$folder/err" 'still serving'
candidates_are "" || fail "the question has left a joining node"
! grep -E 'refused a node|rolled back|is a copy' "$folder"/node[123].log || fail "the question has disturbed a node"

echo "So is a restore at a member's address. Drills and copies at other addresses do not ask."
rm -r "$folder/node4"
expect_refusal 4 restore "$folder/backup"
[ ! -e "$folder/node4/superblock" ] || fail "the refusal has created a store"
cp -a "$folder/learner" "$folder/copy"
copy=(recover --node 4 --data "$folder/copy" --peer "4 127.0.0.1:${peer_port[5]} 127.0.0.1:${client_port[5]}" --yes)
# With a peer line for a member, this may be the original behind NAT.
expect_exit 69 "$lockd" "${copy[@]}" --peer "1 127.0.0.1:${peer_port[1]} 127.0.0.1:${client_port[1]}" "${patient[@]}"
expect_exit 0 "$lockd" "${copy[@]}"
expect_exit 0 offline 5 restore "$folder/backup"
! grep 'old members' "$folder/out" || fail "a copy at other addresses has asked"
drill 4 restore "$folder/backup"
! grep 'old members' "$folder/out" || fail "a drill has asked"

echo "A cluster that the data's cluster has replaced counts too, because it would stop."
peers_are 1 2 5
finds_predecessor() { "$lockd" recover --node 5 --data "$folder/node5" "${peer_flags[@]}" 2>&1 | grep 'still serving'; }
eventually finds_predecessor || fail "the preview does not report the predecessor's leader"

echo "A later cluster does not count. Nor do frozen voters, or a learner that still names one as its leader."
peers_are 5
node_start 5
eventually via 5 cluster resume --yes || fail "the copy has no leader"
freeze "${node_pid[1]}" "${node_pid[2]}"
peers_are 4 5
rm -r "$folder/node4"
cp -a "$folder/learner" "$folder/node4"
# The running nodes get 20 s to answer. The command waits that long for the frozen ones.
expect_exit 0 offline 4 recover "${peer_flags[@]}" --election-ms-max 10000
expect_text "$folder/out" 'node 1 .*no answer: timed out'
expect_text "$folder/out" 'node 3 .*running, does not lead'
expect_text "$folder/out" 'node 5 .*ANOTHER CLUSTER'
echo ok

#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# superseded.sh BUILD: a cluster of three voters and two Raft groups meets the cluster that was recovered from its
# learner, node 4.
. "$(dirname "$0")/../harness/superseded.bash"
cluster_begin "$1" 5
lockd=$bin/lockd/lockd

peers_are 1 2 3
endpoints_are 1 2 3
for i in 1 2 3; do node_start $i --groups 2; done
peers_are 1 2 3 4
node_start 4
sleep 2 # longer than a member may be without a leader before it warns
add_node 4 --learner
expect_exit 0 "$lockctl" lease acquire kept --ttl 1h
token=$(<"$folder/out")
eventually "$lockctl" health || fail "the cluster is not healthy"
eventually states_agree 4 || fail "the learner does not catch up"
! grep 'lockd reset' "$folder/node4.log" || fail "a joining node advises its own reset"
node_kill 4
cp -a "$folder/node4" "$folder/learner"

echo "A drill does not stop the old cluster, and lockctl reports both clusters."
drill 4 recover
node_start 4
for i in 1 2 3; do await_log $i 'peer=4 .*belong to different clusters'; done
eventually via 4 cluster resume --yes || fail "the drill's cluster has no leader"
expect_serving "1 2 3"
reports_both() {
	local status=0
	via "$@" >"$folder/out" 2>&1 || status=$?
	[ $status = 1 ] && grep -q 'belong to different clusters, which can grant the same locks' "$folder/out"
}
for order in "1 2 3 4" "4 3 2 1" "4 1"; do
	for command in health status "status --json" "health --can-stop 4"; do
		# shellcheck disable=SC2086 # The command has several words.
		eventually reports_both "$order" $command || fail "$command with the nodes $order: $(cat "$folder/out")"
	done
done

echo "A recovery stops the running cluster, and its holder loses the lock."
node_kill 4
rm -r "$folder/node4"
cp -a "$folder/learner" "$folder/node4"
expect_exit 0 offline 4 recover --supersede
expect_text "$folder/out" "peer = 4 127.0.0.1:${peer_port[4]} 127.0.0.1:${client_port[4]}"
node_kill 3
eventually via "1 2" lock granted --try -- true || fail "two voters grant no lock"
LOCKD_ENDPOINTS=127.0.0.1:${client_port[1]},127.0.0.1:${client_port[2]},127.0.0.1:${client_port[4]} \
	"$lockctl" lock held -- sleep 600 2>"$folder/holder" &
holder=$!
eventually via "1 2" show held || fail "the lock was not granted"
node_start 4
for i in 1 2; do await_superseded $i 4; done
eventually via 4 cluster resume --yes || fail "the new cluster has no leader"
eventually has_ended $holder || fail "the holder keeps running"
expect_exit 79 wait $holder
eventually via "1 2 4" health || fail "stopped nodes count as a second cluster: $(via "1 2 4" health)"
explains() { via "1 2 4" status --json | grep -q 'a recovery or restore has replaced its cluster'; }
eventually explains || fail "status does not explain: $(via "1 2 4" status)"

echo "The stop survives a restart, and reaches a node that has never met the successor."
node_kill 4
node_kill 1 TERM || fail "node 1 does not shut down cleanly"
node_kill 2
forget_logs
node_start 1 --listen-metrics "127.0.0.1:${client_port[5]}"
await_superseded 1 4
get() { exec 3<>"/dev/tcp/127.0.0.1/${client_port[5]}" && printf 'GET %s HTTP/1.0\r\n\r\n' "$1" >&3 && cat <&3; }
for path in /readyz /memberz; do
	expect_exit 0 get $path
	expect_text "$folder/out" '^HTTP/1.. 503'
	expect_text "$folder/out" 'has replaced its cluster'
done
node_start 3
await_superseded 3 4
for i in 1 3; do node_kill $i; done

echo "The offline commands name the remedy."
expect_exit 65 offline 1 recover
expect_text "$folder/err" 'has replaced the cluster of this data directory'
expect_exit 65 "$lockd" check "$folder/node1"
expect_text "$folder/out" 'refuses to serve .*lockd reset'

echo "The operator can undo the stop, and the data is intact."
for i in 1 2 3; do rm "$folder/node$i/superseded"; done
for i in 1 2 3; do node_start $i; done
expect_serving "1 2 3"
expect_exit 0 "$lockctl" lease renew kept "$token"

echo "After a reset, a superseded node joins the new cluster."
forget_logs
node_start 4
for i in 1 2 3; do await_superseded $i 4; done
node_kill 1 TERM
expect_exit 0 "$lockd" reset --data "$folder/node1" --yes
node_start 1
endpoints_are 4
add_node 1
expect_serving "1 4"
echo ok

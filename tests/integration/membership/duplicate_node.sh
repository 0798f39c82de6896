#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Checks duplicate node detection. The data directory of a running node is copied, as when a machine is cloned, and the
# copy is started at another address: while the original runs, is paused or is down, and as the first process after all
# nodes were killed. In each case the copy must exit and the original must keep serving.
. "$(dirname "$0")/../harness/test.bash"
cluster_begin "$1" 3
lockd=$bin/lockd/lockd
free_ports 2
copy_peer=${ports[-2]} copy_client=${ports[-1]}

nodes_serve() { $lockctl status --json | jq -e '[.nodes[] | select(.applied != null) | "\(.applied) \(.state_hash)"] | length == 3 and (unique | length == 1)'; }
copy_start() { # starts the copy in the background; copy_is_told waits for its exit
	rm -rf "$folder/copy"
	cp -a "$folder/latest" "$folder/copy"
	timeout $patience "$lockd" --node 2 --data "$folder/copy" --listen-peer "127.0.0.1:$copy_peer" --listen-client "127.0.0.1:$copy_client" \
		"${peer_flags[@]}" 2>"$folder/copy.log" &
	copy=$!
}
copy_has_called() { grep -q 'peer reached: peer=[13]' "$folder/copy.log"; }
is_a_copy="node 2 already runs at 127.0.0.1:${peer_port[2]}; this data directory is a copy of that node's; run 'lockd reset' for $folder/copy on this machine"
is_old="node 2's data directory was rolled back: .*; run 'lockd reset' for $folder/copy. If node 2 now runs on another machine"
# copy_is_told PATTERN: the copy must exit with status 70 and a reason that matches.
copy_is_told() {
	local status=0
	wait "$copy" || status=$?
	[ $status -eq 70 ] || fail "the copy ended with $status: $(cat "$folder/copy.log")"
	expect_text "$folder/copy.log" "stopping at once: reason=\"($1)"
}
node2_serves() {
	eventually nodes_serve || fail "$1: $($lockctl status)"
	kill -0 "${node_pid[2]}" || fail "$1: node 2 has ended"
	[ ! -e "$folder/node2/old-copy" ] || fail "$1: node 2's folder is marked"
}

for i in 1 2 3; do node_start $i; done
leader=$(cluster_wait_leader) || fail "no leader"
[ "$leader" != 2 ] || $lockctl cluster transfer 1 >/dev/null || fail "leadership was not handed over"
$lockctl lock x -- true || fail "no lock"
node2_serves "at first"

# The node is idle, so the copy of its directory is consistent.
cp -a "$folder/node2" "$folder/latest"
copy_start
copy_is_told "$is_a_copy"
[ ! -e "$folder/copy/old-copy" ] || fail "the copy is marked as an old one"
node2_serves "beside a copy"

# The original is paused, and does not answer at its address, until the copy has connected to a peer.
freeze "${node_pid[2]}"
copy_start
eventually copy_has_called || fail "the copy does not call: $(cat "$folder/copy.log")"
thaw "${node_pid[2]}"
copy_is_told "$is_a_copy|$is_old"
node2_serves "after it stood still"

node_kill 2
copy_start
eventually copy_has_called || fail "the copy does not call: $(cat "$folder/copy.log")"
node_start 2
copy_is_told "$is_a_copy|$is_old"
node2_serves "back beside a copy"
node_kill 2 TERM || fail "node 2 stopped with $?"
node_start 2
node2_serves "started again"

for i in 1 2 3; do node_kill $i; done
copy_start
for i in 1 3 2; do node_start $i; done
copy_is_told "$is_a_copy|$is_old"
node2_serves "after all were killed"
$lockctl lock x -- true || fail "no lock in the end"
echo "the node goes on, its copy ends"

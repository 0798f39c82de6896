#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Checks that data directories of the first release open without loss: locks with their holders and queues, sessions,
# members, and the stored results for retries. Fencing tokens keep increasing.
. "$(dirname "$0")/fixture.bash"
cluster_begin "$1" 3
lockctl=$bin/cli/lockctl replay=$bin/tests/released/replay
unpack log checkpoint three

# opened NAME LEADER: checks that the running nodes have all the state recorded for fixture NAME.
opened() {
	local name=$1 leader=$2 before free
	facts "$lockctl" >"$folder/facts"
	diff -u "$folder/$name/facts" "$folder/facts" || fail "$name: something has changed"
	expect_exit 75 "$lockctl" lock "$name/one" --try -- true
	$replay again 127.0.0.1 "${client_port[leader]}" "$folder/$name/asked" || fail "$name: a retry is answered otherwise"
	free=$($lockctl lock retried/kept --try -- sh -c 'echo $LOCKD_TOKEN') || fail "$name: the lock that was given back is not free"
	before=$(jq -r 'select(.name == "retried/kept") | .token' "$folder/$name/facts")
	[ "$free" -gt "$before" ] || fail "$name: retried/kept: token $free after $before"
	free=$($lockctl lock work/file --try -- sh -c 'echo $LOCKD_TOKEN') || fail "$name: work/file is not free"
	[ "$free" -gt "$(<"$folder/$name/last-token")" ] || fail "$name: work/file: token $free after $(<"$folder/$name/last-token")"
	echo "$name: $(jq -s length "$folder/facts") facts"
}

for name in log checkpoint; do
	mv "$folder/$name/node1" "$folder/"
	peers_are 1
	endpoints_are 1
	node_start 1
	cluster_wait_leader >/dev/null || fail "$name: no leader"
	opened $name 1
	node_kill 1 TERM || fail "$name: status $? on SIGTERM"
	rm -rf "$folder/node1"
done

all_have() { $lockctl status --json | jq -e '[.nodes[] | select(.status == "OK") | "\(.applied) \(.state_hash)"] | length == 3 and (unique | length == 1)'; }
three() { # the third node needs a snapshot to catch up
	local leader i
	cp -r "$folder"/three/node? "$folder/"
	for i in 1 2 3; do node_start $i; done
	leader=$(cluster_wait_leader) || fail "three: no leader"
	eventually all_have || fail "three: the nodes differ: $($lockctl status)"
	opened three "$leader"
	for i in 1 2 3; do node_kill $i TERM || fail "three: node $i: status $? on SIGTERM"; done
	rm -rf "$folder"/node[123]
}
# Start the nodes first at new addresses from their configuration, then at their stored addresses with no peers
# configured.
peers_are 1 2 3
endpoints_are 1 2 3
three
take_fixed_ports
peer_flags=()
three
echo ok

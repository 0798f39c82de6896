#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# cannot_restart.sh BUILD: `lockctl health` warns of a node that would not start with its present files, and --can-stop
# refuses that node alone, until it has reloaded valid ones.
. "$(dirname "$0")/../harness/test.bash"
cluster_begin "$(realpath "$1")" 3
cd "$folder" || exit 1

# configure ID HOST LINE...: writes the file of node 3.
configure() {
	local i
	for i in 1 2; do echo "peer = $i 127.0.0.1:${peer_port[i]} 127.0.0.1:${client_port[i]}"; done
	printf '%s\n' "node = $1" "peer = $1 $2:${peer_port[3]} $2:${client_port[3]}" "${@:3}"
} >3.conf
reload() { configure "$@" && kill -HUP "${node_pid[3]}"; }
warns() { "$lockctl" health >health.out && grep -qE "^warning: node 3 cannot restart.*$1" health.out; }
is_refused() {
	"$lockctl" health --can-stop 3 --json >health.out
	[ $? = 1 ] && jq -e '.can_stop | (.safe | not) and (.reason | test("cannot restart"))' health.out >/dev/null
}
expect_refusal() {
	eventually warns "$1" || fail "no warning '$1': $(<health.out)"
	eventually is_refused || fail "the stop is not refused: $(<health.out)"
}
expect_approval() {
	expect_exit 0 "$lockctl" health --can-stop "$1" --wait $patience
}

for i in 1 2; do node_start $i; done
configure 3 127.0.0.1
# The harness's flags for the ID and the peers would override the file.
peer_flags=() node_config[3]=$folder/3.conf node_under=(bash -c 'exec "$0" "${@:3}"')
node_start 3
expect_approval 3

echo "An unknown key"
reload 3 127.0.0.1 'max-conections = 20000'
expect_refusal 'its configuration is invalid'
expect_approval 2

echo "Another node ID"
reload 4 127.0.0.1
expect_refusal 'another node ID'

echo "Timing that does not fit the cluster"
reload 3 127.0.0.1 'promise-ms = 100' 'heartbeat-ms = 50' 'check-quorum-ms = 150'
expect_refusal 'check-quorum-ms must be at least'

echo "An invalid key while TLS is still off, which is corrected without a signal"
configure 3 127.0.0.1
expect_exit 0 "$lockctl" cert nodes 3.conf --dir ca
cp ca/nodes/3/{ca.crt,node.crt,node.key} .
echo invalid >node.key
tls=('tls = accept' 'tls-ca = ca.crt' 'tls-cert = node.crt' 'tls-key = node.key')
reload 3 127.0.0.1 "${tls[@]}"
expect_refusal 'TLS settings or files are invalid'
cp ca/nodes/3/node.key .
expect_approval 3

echo "A certificate for another host, which a restart accepts once the peer line has that host"
configure 3 localhost
cp -r ca moved
expect_exit 0 "$lockctl" cert nodes 3.conf --dir moved
cp moved/nodes/3/node.{crt,key} .
eventually grep -q 'the certificate is for localhost' node3.log || fail "the certificate is not rejected"
expect_refusal 'TLS settings or files are invalid'
reload 3 localhost "${tls[@]}"
expect_approval 3
! grep 'cannot restart' out || fail "the warning stays"
echo ok

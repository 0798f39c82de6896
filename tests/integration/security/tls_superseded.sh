#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# tls_superseded.sh BUILD: a successor stops a cluster with TLS only if it has a certificate from that cluster's CA.
# `lockd recover` asks such a cluster for its leader with the node's certificate.
. "$(dirname "$0")/../harness/superseded.bash"
export LOCKD_CONF_FIRST_RULE='anybody all'
cluster_begin "$1" 3

for i in 1 2 3; do echo "peer = $i 127.0.0.1:${peer_port[i]} 127.0.0.1:${client_port[i]}"; done >"$folder/lockd.conf"
for ca in ours other; do expect_exit 0 "$lockctl" cert nodes "$folder/lockd.conf" --dir "$folder/$ca"; done
expect_exit 0 "$lockctl" cert user ann --dir "$folder/ours"
export LOCKD_TLS_CA=$folder/ours/ca.crt LOCKD_TLS_CERT=$folder/ours/users/ann/user.crt
export LOCKD_TLS_KEY=$folder/ours/users/ann/user.key

# start_with_tls NODE MODE CA
start_with_tls() {
	local files=$folder/$3/nodes/$1
	node_start "$1" --tls "$2" --tls-ca "$files/ca.crt" --tls-cert "$files/node.crt" --tls-key "$files/node.key"
}

# Node 1 also accepts plaintext connections.
start_old_nodes() {
	start_with_tls 1 dial ours
	start_with_tls 2 require ours
}

# expect_no_effect PATTERN: the old nodes log the pattern about node 3, and keep serving.
expect_no_effect() {
	forget_logs
	start_old_nodes
	for i in 1 2; do await_log $i "peer cannot be reached: peer=3 .*$1"; done
	expect_serving "1 2"
	for i in 1 2 3; do node_kill $i; done
}

start_old_nodes
start_with_tls 3 require ours
eventually "$lockctl" health || fail "the cluster is not healthy"
expect_exit 0 "$lockctl" rule set user:ann all
node_kill 3
files=$folder/ours/nodes/3
printf '%s\n' "tls = require" "tls-ca = $files/ca.crt" "tls-cert = $files/node.crt" "tls-key = $files/node.key" \
	>"$folder/tls.conf"
expect_refusal 3 recover --config "$folder/tls.conf"

echo "A majority that cannot be asked prevents the recovery, and a minority does not."
node_kill 1
start_with_tls 1 require ours
expect_exit 69 offline 3 recover "${patient[@]}"
expect_text "$folder/out" 'node 2 .*CANNOT BE ASKED: this node requires TLS'
expect_text "$folder/err" 'could not be asked.*TLS settings'
CREDENTIALS_DIRECTORY=$folder expect_exit 69 offline 3 recover "${patient[@]}" --tls require
expect_text "$folder/out" 'asked without TLS: tls-ca, tls-cert or tls-key is not set'
files=$folder/other/nodes/3
expect_exit 69 offline 3 recover "${patient[@]}" --tls require --tls-ca "$files/ca.crt" --tls-cert "$files/node.crt" \
	--tls-key "$files/node.key"
expect_text "$folder/out" 'node 2 .*CANNOT BE ASKED: .*certificate'
node_kill 1
expect_exit 0 offline 3 recover "${patient[@]}"
expect_text "$folder/out" 'node 2 .*CANNOT BE ASKED'
node_kill 2

node_start 3
expect_no_effect 'TLS'
start_with_tls 3 require other
expect_no_effect 'certificate'

start_with_tls 3 require ours
start_old_nodes
for i in 1 2; do await_superseded $i 3; done
echo ok

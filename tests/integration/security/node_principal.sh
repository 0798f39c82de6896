#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# node_principal.sh BUILD: node-principal decides which certificates of the CA are nodes, at startup and after reloads.
. "$(dirname "$0")/../harness/test.bash"
export LOCKD_CONF_FIRST_RULE='anybody all'
cluster_begin "$1" 2
for i in 1 2; do echo "peer = $i 127.0.0.1:${peer_port[i]} 127.0.0.1:${client_port[i]}"; done >"$folder/peers.conf"
certs=$folder/certs log=$folder/node1.log
expect_exit 0 "$lockctl" cert nodes "$folder/peers.conf" --dir "$certs"
expect_exit 0 "$lockctl" cert user ann --dir "$certs"
export LOCKD_TLS_CA=$certs/ca.crt LOCKD_TLS_CERT=$certs/users/ann/user.crt LOCKD_TLS_KEY=$certs/users/ann/user.key
configure() { # NODE PATTERN...
	local own=$certs/nodes/$1 pattern
	node_config[$1]=$folder/$1.conf
	printf '%s\n' 'tls = require' "tls-ca = $own/ca.crt" "tls-cert = $own/node.crt" "tls-key = $own/node.key" \
		>"$folder/$1.conf"
	for pattern in "${@:2}"; do echo "node-principal = $pattern"; done >>"$folder/$1.conf"
}
reload() { # PATTERN...
	configure 1 "$@"
	: >"$log"
	kill -HUP "${node_pid[1]}"
}
await_log() { eventually grep -qE "$2" "$folder/node$1.log" || fail "node $1 does not log: $2"; }
through_2=("$lockctl" --tls-ca off --endpoints "$folder/socket" --timeout "$patience")
mismatch="the peer's principal 'node:2' does not match node-principal"

configure 1 node:2
expect_exit 64 "$bin/lockd/lockd" --config "$folder/1.conf" --check-config
expect_text "$folder/err" "principal 'node:1' does not match node-principal"
expect_exit 1 timeout $patience "$bin/lockd/lockd" --config "$folder/1.conf" --data "$folder/node1" \
	--listen-peer 127.0.0.1:0 --listen-client 127.0.0.1:0
expect_text "$folder/err" "principal 'node:1' does not match node-principal"

configure 1 node:1
configure 2
peers_are 1
endpoints_are 1
node_start 1
cluster_wait_leader >/dev/null || fail "no leader"
peers_are 1 2
node_start 2 --listen-local "$folder/socket"
await_log 1 "refused a node: .*$mismatch"
await_log 2 'the peer rejected our certificate'
candidates_are '' || fail "a node with another principal waits to join"

reload node:1 node:2
await_log 1 'trigger=signal nodes=restricted'
eventually "$lockctl" cluster add 2 --learner || fail "a node with a listed principal cannot join"
"${through_2[@]}" lock held -- sh -c 'touch "$0"; exec sleep 600' "$folder/held" 2>/dev/null &
eventually test -e "$folder/held" || fail "node 2 cannot proxy a client"

reload other
await_log 1 "cannot reload TLS.*principal 'node:1' does not match node-principal"
expect_exit 0 "${through_2[@]}" lock x -- true

# The reload closes the Raft connections and the proxied one. New connections fail in both directions.
reload node:1
await_log 1 "peer cannot be reached: .*$mismatch"
eventually "$lockctl" lock held --try -- true || fail "node 2 still renews the session of its client"
! grep 'require a restart' "$log" || fail "the change is said to need a restart"

reload
eventually "${through_2[@]}" lock x -- true || fail "node 2 is refused without the key"

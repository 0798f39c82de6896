#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# unix_socket_proxy.sh BUILD: checks the Unix socket in a cluster that requires TLS on all ports. A client without a
# certificate is served as its Unix user at the socket of any node, leader or not, and keeps its lock while that node
# restarts.
. "$(dirname "$0")/../harness/test.bash"
export LOCKD_CONF_FIRST_RULE='anybody all'
cluster_begin "$1" 3
for i in 1 2 3; do echo "peer = $i 127.0.0.1:${peer_port[i]} 127.0.0.1:${client_port[i]}"; done >"$folder/lockd.conf"
expect_exit 0 "$lockctl" cert nodes "$folder/lockd.conf" --dir "$folder/certs"
start() {
	local own=$folder/certs/nodes/$1
	node_start "$1" --listen-local "$folder/socket$1" --tls require --tls-ca "$own/ca.crt" --tls-cert "$own/node.crt" --tls-key "$own/node.key"
}
at() { "$lockctl" --endpoints "$folder/socket$1" --timeout $patience "${@:2}"; }
for i in 1 2 3; do start $i; done
eventually at 1 rule test me lock x || fail "the cluster is not founded"

for i in 1 2 3; do
	expect_exit 0 at $i rule test me lock x
	expect_text "$folder/out" "user:$(id -nu)"
	expect_exit 0 at $i lock x -- true
done

at 2 lock x --ttl 60s -- sh -c 'until [ -e "$0" ]; do sleep 0.1; done' "$folder/done" &
holder=$!
eventually at 1 show x || fail "x is not held"
node_kill 2
start 2
touch "$folder/done"
wait $holder || fail "the holder ends with $?"
expect_exit 0 at 3 lock x --try -- true

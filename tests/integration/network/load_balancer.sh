#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# load_balancer.sh BUILD: clients that can reach only HAProxy keep their locks through restarts and a leader transfer.
# The cluster has two groups and requires TLS, and HAProxy closes idle connections.
# shellcheck source=tests/integration/harness/test.bash
. "$(dirname "$0")/../harness/test.bash"
export LOCKD_CONF_FIRST_RULE='anybody all'
PATH=$PATH:/usr/sbin
command -v haproxy >/dev/null || { echo "skipped: haproxy is not installed"; exit 77; }
cluster_begin "$1" 3
cd "$folder" || exit 1

# Nothing listens at the client addresses that the nodes advertise.
free_ports 4
balancer=127.0.0.1:${ports[-4]}
peer_flags=()
for i in 1 2 3; do echo "peer = $i 127.0.0.1:${peer_port[i]} 127.0.0.1:${ports[-i]}"; done >lockd.conf
echo 'groups = 2' >>lockd.conf
expect_exit 0 "$lockctl" cert nodes lockd.conf
expect_exit 0 "$lockctl" cert user ann
export LOCKD_TLS_CA=lockd-certs/ca.crt LOCKD_TLS_CERT=lockd-certs/users/ann/user.crt
export LOCKD_TLS_KEY=lockd-certs/users/ann/user.key

start() {
	local files=lockd-certs/nodes/$1
	node_start "$1" --config lockd.conf --tls require --tls-ca "$files/ca.crt" --tls-cert "$files/node.crt" \
		--tls-key "$files/node.key"
}
for i in 1 2 3; do start "$i"; done
cluster_wait_leader >/dev/null || fail "no leader"

# The idle timeout is shorter than the interval between keep-alives, but a TLS handshake must fit into it. The short
# values therefore need an idle machine.
ttl_s=30 idle_timeout=4s
[ -z "${LOCKD_TEST_TIMING:-}" ] || ttl_s=5 idle_timeout=400ms

cat >haproxy.cfg <<end
global
	maxconn 200
	nbthread 1
listen lockd
	mode tcp
	bind $balancer
	balance roundrobin
	timeout connect 5s
	timeout client $idle_timeout
	timeout server $idle_timeout
	retries 0
	server node1 127.0.0.1:${client_port[1]}
	server node2 127.0.0.1:${client_port[2]}
	server node3 127.0.0.1:${client_port[3]}
end
haproxy -db -f haproxy.cfg >haproxy.log 2>&1 &

holders=()
for n in 1 2 3 4 5 6; do
	LOCKD_ENDPOINTS=$balancer "$lockctl" lock "lock$n" --ttl "${ttl_s}s" --wait $patience -- \
		sh -c "touch held$n; until [ -e enough ]; do sleep 0.2; done" 2>>holders.log &
	holders+=($!)
done
for n in 1 2 3 4 5 6; do eventually test -e "held$n" || fail "lock$n was not granted: $(cat holders.log)"; done

all_nodes_answer() {
	LOCKD_ENDPOINTS=$balancer "$lockctl" status --json | jq -e '[.nodes[] | select(.status == "OK") | .node] | sort == [1, 2, 3]'
}
for i in 1 2 3; do
	eventually "$lockctl" cluster transfer "$i" || fail "node $i does not become the leader"
	node_kill "$i" TERM
	start "$i"
	eventually all_nodes_answer || fail "lockctl status does not show all nodes through the balancer"
done

# HAProxy closes the connections to a node that leads no group. That node then becomes the leader.
sleep 5
follower=$("$lockctl" status --json | jq '[.nodes[] | select(all(.role, .groups[].role; . != "leader"))][0].node')
eventually "$lockctl" cluster transfer "$follower" || fail "node $follower does not become the leader"
sleep "$ttl_s"
touch enough
for holder in "${holders[@]}"; do wait "$holder" || fail "a holder lost its lock: $(cat holders.log)"; done
echo ok

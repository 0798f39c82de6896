#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# one_reachable_node.sh BUILD plain|tls: checks a client that can reach only one node, as through a forwarded port; the
# advertised client addresses are unreachable. The node proxies the client to the leader and preserves its identity. The
# client keeps its lock across a leader change.
. "$(dirname "$0")/../harness/test.bash"
export LOCKD_CONF_FIRST_RULE='anybody all'
cluster_begin "$1" 3
cd "$folder" || exit 1

# Advertise two ports on which nothing listens, and one that accepts no connection because its backlog is full.
free_ports 3
python3 -c '
import socket, sys, time
full = socket.socket()
full.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
full.bind(("127.0.0.1", int(sys.argv[1])))
full.listen(0)
waiting = [socket.socket() for _ in range(4)]
for one in waiting:
    one.setblocking(False)
    one.connect_ex(full.getsockname())
print(flush=True)
time.sleep(600)' "${ports[-1]}" >full &
eventually test -s full || fail "nobody listens"
nowhere=("${ports[-3]}" "${ports[-2]}" "${ports[-1]}")
peer_flags=()
for i in 1 2 3; do echo "peer = $i 127.0.0.1:${peer_port[i]} 127.0.0.1:${nowhere[i - 1]}"; done >peers.conf
for i in 1 2 3; do cp peers.conf node$i.conf; done
who=anybody
if [ "$2" = tls ]; then
	who=user:alice
	expect_exit 0 "$lockctl" cert nodes peers.conf
	expect_exit 0 "$lockctl" cert user alice
	for i in 1 2 3; do
		files=$folder/lockd-certs/nodes/$i
		printf 'tls = require\ntls-ca = %s/ca.crt\ntls-cert = %s/node.crt\ntls-key = %s/node.key\n' "$files" "$files" "$files" >>node$i.conf
	done
	export LOCKD_TLS_CA=$folder/lockd-certs/ca.crt LOCKD_TLS_CERT=$folder/lockd-certs/users/alice/user.crt
	export LOCKD_TLS_KEY=$folder/lockd-certs/users/alice/user.key
fi
for i in 1 2 3; do node_start $i --config node$i.conf; done
cluster_wait_leader >/dev/null || fail "no leader"

# On a busy machine, a node can miss the second that `lockctl status` waits for it.
sees_all_nodes() {
	"$lockctl" status --json >out &&
		jq -e '[.nodes[] | select(.status == "OK") | .node] | sort == [1, 2, 3]' out >/dev/null
}

# Any single node is enough, whether or not it is the leader.
for i in 1 2 3; do
	endpoints_are $i
	expect_exit 0 "$lockctl" lock "of $i" -- true
	eventually sees_all_nodes ||
		fail "over node $i not all nodes are seen: $(jq -c '.nodes[] | [.node, .status, .reason]' out)"
	eventually "$lockctl" rule test me all anything || fail "the cluster does not come to know rules"
	expect_exit 0 "$lockctl" rule test me all anything
	expect_text out "^$who may all anything"
done

endpoints_are 1 2 3
expect_exit 0 "$lockctl" cluster transfer 3
eventually eval '[ "$(cluster_leader)" = 3 ]' || fail "node 3 does not lead"
endpoints_are 1
ttl_s=$(survivor_ttl 3)
# shellcheck disable=SC2094 # The first "held" is a lock name.
"$lockctl" lock held --ttl "$ttl_s" -- sh -c 'echo "$LOCKD_TOKEN"; while [ ! -e enough ]; do sleep 0.1; done; echo done' >held &
holder=$!
eventually test -s held || fail "no lock over node 1"
node_kill 3
expect_exit 0 "$lockctl" lock other --wait $patience -- true
sleep "$ttl_s.5"
expect_exit 75 "$lockctl" lock held --try -- true
touch enough
wait $holder || fail "the holder has lost its lock with the leader"
expect_text held 'done'
expect_exit 0 "$lockctl" lock held --wait $patience -- true
echo "one node is enough"

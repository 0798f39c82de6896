#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# proxy_membership.sh BUILD: a node accepts proxied clients only from the members that it knows, in any role. The
# clients use Unix sockets in a cluster that requires TLS, so they reach other nodes only through a proxy.
. "$(dirname "$0")/../harness/test.bash"
export LOCKD_CONF_FIRST_RULE='anybody all'
cluster_begin "$1" 3
for i in 1 2 3; do echo "peer = $i 127.0.0.1:${peer_port[i]} 127.0.0.1:${client_port[i]}"; done >"$folder/lockd.conf"
expect_exit 0 "$lockctl" cert nodes "$folder/lockd.conf" --dir "$folder/certs"
start() {
	local own=$folder/certs/nodes/$1
	node_start "$1" --listen-local "$folder/socket$1" --tls require --tls-ca "$own/ca.crt" \
		--tls-cert "$own/node.crt" --tls-key "$own/node.key" || fail "node $1 does not start"
}
at() { "$lockctl" --endpoints "$folder/socket$1" --timeout $patience "${@:2}"; }
add_learner() {
	start "$1"
	eventually at 1 cluster add "$1" --learner || fail "node $1 cannot be added"
	eventually at "$1" lock x -- true || fail "the learner $1 cannot proxy a client"
}
is_free() { at 1 lock held --try -- true; }

peers_are 1
start 1
peers_are 1 2 3
add_learner 2
# A spare is accepted only after every member has reported its release to the leader, which node 2 must do now.
eventually at 1 cluster spare 2 || fail "node 2 does not become a spare"

# Node 2 misses the addition of node 3. As a learner, it accepts Raft messages from any node of the cluster.
node_kill 2 TERM
add_learner 3
eventually at 1 cluster spare 3 || fail "node 3 does not become a spare"
expect_exit 0 at 3 lock x -- true
freeze "${node_pid[1]}"
start 2
read_from_2() { at 3 ls --read stale --node 2; }
is_refused() {
	! read_from_2 || touch "$folder/admitted"
	[ -e "$folder/admitted" ] || grep -q 'node 3 cannot proxy clients' "$folder/node2.log"
}
eventually is_refused || fail "node 2 logs no refusal"
[ ! -e "$folder/admitted" ] || fail "node 2 serves a client of a node that it does not know"
expect_exit 69 read_from_2
thaw "${node_pid[1]}"
eventually read_from_2 || fail "node 2 still refuses node 3 after it has caught up"

# A client can remove its own proxy. The other clients of that node then lose their connections, and so their locks.
"$lockctl" --endpoints "$folder/socket3" --timeout $patience lock held -- \
	sh -c 'touch "$0"; exec sleep 600' "$folder/held" 2>/dev/null &
eventually test -e "$folder/held" || fail "the lock is not granted"
expect_exit 0 at 3 cluster remove 3
eventually is_free || fail "a removed node still renews the session of its client"

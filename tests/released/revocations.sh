#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# revocations.sh BUILD VERSION: nodes share revocations beside a node of the release, which is sent none. The release
# also runs on a data directory that contains stored revocations.
. "$(dirname "$0")/release.bash"
cluster_begin "$(realpath "$1")" 3
use_release "$2"
unpack old
cd "$folder" || exit 1
for i in 1 2 3; do echo "peer = $i 127.0.0.1:${peer_port[i]} 127.0.0.1:${client_port[i]}"; done >peers.conf
expect_exit 0 lockctl cert nodes peers.conf --dir ca
expect_exit 0 lockctl cert user admin ann --dir ca
for i in 1 2 3; do
	cp -r ca/nodes/$i host$i
	printf '%s\n' 'tls = require' 'tls-ca = ca.crt' 'tls-cert = node.crt' 'tls-key = node.key' 'tls-crl = ca.crl' \
		>host$i/lockd.conf
done
export LOCKD_TLS_CA=ca/ca.crt LOCKD_TLS_CERT=ca/users/admin/user.crt LOCKD_TLS_KEY=ca/users/admin/user.key
expect_cluster() {
	eventually lockctl lock a -- true && eventually states_agree 3 || fail "the cluster does not serve"
	! grep 'unexpected frame' node?.log || fail "the release was sent revocations"
}

node_start 1 --config host1/lockd.conf
node_start 2 --config host2/lockd.conf
old_node_start 3 --config host3/lockd.conf
expect_cluster
expect_exit 0 lockctl cert revoke user:ann --dir ca
cp ca/ca.crl host1
eventually test -s node2/revocations || fail "node 2 does not learn the revocation"
expect_cluster

node_kill 2 TERM
expect_exit 0 "$old/lockd/lockd" check node2
old_node_start 2 --config host2/lockd.conf
expect_cluster

node_kill 3 TERM
node_start 3 --config host3/lockd.conf
eventually test -s node3/revocations || fail "the upgraded node does not learn the revocation"
expect_cluster
echo ok

#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# tls_dropped_revocations.sh BUILD: the newest CRL lacks a revocation, for each of the two causes. The remedies that
# `lockctl health` prints end the warning.
# shellcheck source=tests/integration/harness/test.bash
. "$(dirname "$0")/../harness/test.bash"
export LOCKD_CONF_FIRST_RULE='anybody all'
cluster_begin "$(realpath "$1")" 1
cd "$folder" || exit 1
cert() { expect_exit 0 "$lockctl" cert "$@"; }
install_crl() { cp "$1" host/new.crl && mv host/new.crl host/ca.crl; }
warns() { "$lockctl" health >health.out && grep -q '^warning: the CRL of node 1 lacks 1 revocation' health.out; }
is_quiet() { "$lockctl" health >health.out && ! grep -q ^warning health.out; }

echo "peer = 1 127.0.0.1:${peer_port[1]} 127.0.0.1:${client_port[1]}" >peers.conf
cert nodes peers.conf --dir ca
cert user admin ann bob --dir ca
cp -r ca outdated
cert revoke user:ann --dir ca
cp -r ca/nodes/1 host
printf '%s\n' 'tls = require' 'tls-ca = ca.crt' 'tls-cert = node.crt' 'tls-key = node.key' 'tls-crl = ca.crl' \
	>host/lockd.conf
export LOCKD_TLS_CA=ca/ca.crt LOCKD_TLS_CERT=ca/users/admin/user.crt LOCKD_TLS_KEY=ca/users/admin/user.key
node_start 1 --config "$folder/host/lockd.conf"
eventually is_quiet || fail "a warning without a cause: $(cat health.out)"

echo "an outdated copy of the CA"
cert revoke user:bob --dir outdated
cp outdated/ca.crl only-bob.crl
install_crl outdated/ca.crl
eventually warns || fail "no warning: $(cat health.out)"
expect_text health.out 'outdated copy of the CA, repeat the revocations there'
cert revoke user:ann --dir outdated
install_crl outdated/ca.crl
eventually is_quiet || fail "the warning remains: $(cat health.out)"

echo "a CA that drops an entry"
install_crl only-bob.crl
eventually warns || fail "no warning: $(cat health.out)"
sed -n "s/.*dropped expired certificates, set '\(.*\)' in lockd.conf.*/\1/p" health.out >>host/lockd.conf
kill -HUP "${node_pid[1]}"
eventually is_quiet || fail "the warning remains: $(cat health.out)"
"$lockctl" ls --tls-cert ca/users/bob/user.crt --tls-key ca/users/bob/user.key 2>err && fail "bob is admitted"
echo ok

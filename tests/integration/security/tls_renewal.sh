#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# tls_renewal.sh BUILD SOURCE: checks that a node with an intermediate CA loads renewals and revocations without a
# signal, keeps its certificate when it is given one for another host, and reports problems. Clients enforce their own
# CRL.
. "$(dirname "$0")/../harness/test.bash"
export LOCKD_CONF_FIRST_RULE='anybody all'
# shellcheck source=tests/integration/harness/certificates.bash
. "$(dirname "$0")/../harness/certificates.bash"
source=$(realpath "$2")
cluster_begin "$1" 1
cd "$folder" || exit 1

mkdir ca etc
new_ca=(openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -noenc -days 99 -addext 'keyUsage=keyCertSign,cRLSign')
expect_exit 0 "${new_ca[@]}" -subj /CN=root -keyout root.key -out root.crt
expect_exit 0 "${new_ca[@]}" -subj /CN=issuing -keyout ca/ca.key -out issuing.crt -CA root.crt -CAkey root.key
cat root.crt issuing.crt >ca/ca.crt
echo "peer = 1 127.0.0.1:${peer_port[1]} 127.0.0.1:${client_port[1]}" >peers.conf
expect_exit 0 "$lockctl" cert nodes peers.conf --dir ca --days 3
expect_exit 0 "$lockctl" cert user ann bob --dir ca
expect_exit 64 "$lockctl" cert renew authority --dir ca
expect_text err 'only its issuer can renew'
cmp -s issuing.crt ca/nodes/1/ca.crt || fail "the node is told to trust more than its own CA"

# Both ends trust only the root, and the paths are relative to the configuration file.
cp ca/nodes/1/* etc && cp root.crt etc/ca.crt
backdate issuing.crt ca/ca.key etc/node.crt
cp -r ca/users/bob .
printf 'tls = require\ntls-ca = ca.crt\ntls-cert = node.crt\ntls-key = node.key\ntls-crl = ca.crl\n' >etc/lockd.conf
export LOCKD_TLS_CA=root.crt LOCKD_TLS_CERT=ca/users/ann/user.crt LOCKD_TLS_KEY=ca/users/ann/user.key
node_start 1 --config "$folder/etc/lockd.conf" --listen-metrics 127.0.0.1:0
cluster_wait_leader >/dev/null || fail "no leader"
http=http://$(grep -o 'listening metrics=[0-9.:]*' node1.log | cut -d= -f2)
metric() { curl -s "$http/metrics" | awk -v name="$1" '$1 == name {print $2}'; }
metric_is() { [ "$(metric "$1")" = "$2" ]; }
expiry='lockd_tls_expiry_timestamp_seconds{file="tls-cert"}'
end_of() { date -d "$(openssl x509 -noout -enddate -in "$1" | cut -d= -f2)" +%s; }
first_end=$(end_of etc/node.crt)
eventually grep -q 'tls-cert expires soon' node1.log || fail "no warning"
metric_is "$expiry" "$first_end" || fail "the metric says $(metric "$expiry")"

cp -r ca elsewhere
echo 'peer = 1 other.example:1 other.example:2' >other.conf
expect_exit 0 "$lockctl" cert nodes other.conf --dir elsewhere
cp elsewhere/nodes/1/node.crt etc
eventually metric_is lockd_tls_reload_failed 1 || fail "a certificate for another host is not reported"
expect_text node1.log 'the certificate is for other.example, but this node is reached at 127.0.0.1'
expect_exit 0 "$lockctl" ls

# The revocation of a connected user applies while that certificate is rejected.
"$lockctl" lock bobs --ttl 3s --tls-cert bob/user.crt --tls-key bob/user.key -- sleep 600 2>/dev/null &
bobs=$!
eventually "$lockctl" show bobs || fail "bob does not get the lock"
expect_exit 0 "$lockctl" cert revoke user:bob --dir ca
cp ca/ca.crl etc
wait $bobs
[ $? -eq 79 ] || fail "bob does not lose the lock"
metric_is lockd_tls_reload_failed 1 || fail "the failure is no longer reported"
expect_exit 0 "$lockctl" ls

# The renewed certificate is installed as a symbolic link.
expect_exit 0 "$lockctl" cert renew node:1 --days 50 --dir ca
ln -sf ../ca/nodes/1/node.crt etc/node.crt
eventually metric_is "$expiry" "$(end_of ca/nodes/1/node.crt)" || fail "the renewal is not loaded"
metric_is lockd_tls_reload_failed 0 || fail "the failure is still reported"

# Only the clients learn that the node is revoked. An open connection is closed, and new ones are refused.
cp ca/ca.crl client.crl
"$lockctl" lock anns --ttl 3s --tls-crl client.crl -- sleep 600 2>/dev/null &
anns=$!
eventually "$lockctl" show anns || fail "ann does not get the lock"
rm etc/node.crt && cp ca/nodes/1/node.crt etc
expect_exit 0 "$lockctl" cert revoke node:1 --dir ca
cp ca/users/ann/ca.crl client.crl
wait $anns
[ $? -eq 79 ] || fail "ann keeps her connection to a revoked node"
expect_exit 0 "$lockctl" ls
expect_exit 69 "$lockctl" ls --timeout 1s --tls-crl client.crl
expect_text err "certificate has been revoked"
# Python cannot load a library that was built with a sanitizer.
if ! ldd "$lockctl" | grep -q 'lib[at]san'; then
	expect_exit 1 env LOCKD_TLS_CRL=client.crl PYTHONDONTWRITEBYTECODE=1 PYTHONPATH="$source/sdk/python" \
		LD_LIBRARY_PATH="$bin/client-lib" python3 -c 'import lockd; lockd.Client().session(timeout=1)'
	expect_text err "certificate has been revoked"
fi

expect_exit 0 curl -sf "$http/readyz"
cp ca/ca.crl etc
eventually sh -c "curl -s $http/readyz | grep -q revoked" || fail "a revoked node is ready"
echo ok

#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# gateway_certificates.sh BUILD: the two certificates of `lockctl cert gateway` are issued, renewed and revoked
# together, and neither is accepted as a node's, although they name a node's host.
. "$(dirname "$0")/../harness/test.bash"
export LOCKD_CONF_FIRST_RULE='anybody all'
cluster_begin "$(realpath "$1")" 1
cd "$folder" || exit 1
own=lockd-certs/gateways/127.0.0.1 node=lockd-certs/nodes/1
verifies() { openssl verify -x509_strict -CAfile $own/ca.crt -purpose "$@" >verified 2>&1; }
serials() { for name in gateway gateway-client; do openssl x509 -noout -serial -in $own/$name.crt; done; }

for host in .. a/b n1:7680 root@n1 a,b '*' 0.0.0.0 fe80::1%eth0; do
	expect_exit 64 "$lockctl" cert gateway good "$host"
	expect_text err 'invalid host'
done
[ ! -e lockd-certs ] || fail "an invalid command has created files"

long=$(printf 'a%.0s' {1..60}).$(printf 'b%.0s' {1..60})
expect_exit 0 "$lockctl" cert gateway 127.0.0.1 "$long" --also locks.example --days 30
verifies sslserver -verify_hostname locks.example -verify_ip 127.0.0.1 $own/gateway.crt || fail "$(cat verified)"
verifies sslclient $own/gateway-client.crt || fail "$(cat verified)"
! verifies sslclient $own/gateway.crt && ! verifies sslserver $own/gateway-client.crt || fail "a certificate has both uses"
[ "$(stat -c %a $own/gateway.key)" = 600 ] || fail "others can read the key"
expect_exit 0 "$lockctl" cert ls --json
[ "$(jq -r '.certificates[].hosts' out | sort | xargs)" = "127.0.0.1,locks.example $long,locks.example" ] || fail "$(cat out)"

before=$(serials) key=$(cat $own/gateway.key)
expect_exit 0 "$lockctl" cert gateway 127.0.0.1
[ "$(serials)" = "$before" ] || fail "a second run has changed a certificate"
expect_exit 0 "$lockctl" cert renew gateway:127.0.0.1 "gateway:$long"
! serials | grep -xF "$before" && [ "$(cat $own/gateway.key)" = "$key" ] || fail "the renewal is incomplete"
openssl x509 -checkend $((29 * 86400)) -in $own/gateway-client.crt >/dev/null &&
	! openssl x509 -checkend $((31 * 86400)) -in $own/gateway-client.crt >/dev/null || fail "the period has changed"

# Without a holder, `cert renew` finds an expired gateway certificate.
other=lockd-certs/gateways/$long
openssl x509 -in "$other/gateway.crt" -x509toreq -key "$other/gateway.key" -copy_extensions copy 2>err |
	openssl x509 -req -copy_extensions copy -CA lockd-certs/ca.crt -CAkey lockd-certs/ca.key -days 0 \
		-out lockd-certs/issued/expired.crt 2>>err || fail "$(cat err)"
sleep 1 # the certificate expires; OpenSSL 3.5 refuses a negative number of days
cp lockd-certs/issued/expired.crt "$other/gateway.crt"
expect_exit 0 "$lockctl" cert renew --days 90
[ "$(grep -c ^gateway: out)" = 1 ] || fail "$(cat out)"
for name in gateway gateway-client; do
	openssl x509 -checkend $((89 * 86400)) -in "$other/$name.crt" >/dev/null || fail "$name.crt was not renewed"
done

echo "peer = 1 127.0.0.1:${peer_port[1]} 127.0.0.1:${client_port[1]}" >lockd.conf
expect_exit 0 "$lockctl" cert nodes lockd.conf
for name in gateway gateway-client; do
	expect_exit 64 "$bin/lockd/lockd" --check-config --tls require --tls-ca $own/ca.crt --tls-cert $own/$name.crt \
		--tls-key $own/gateway.key
	expect_text err 'extended key usage'
done
node_start 1 --tls require --tls-ca $node/ca.crt --tls-crl $node/ca.crl --tls-cert $node/node.crt --tls-key $node/node.key
cp -r $own copy
as_gateway() { "$lockctl" --tls-ca copy/ca.crt --tls-cert copy/gateway-client.crt --tls-key copy/gateway.key "$@"; }
expect_exit 0 as_gateway --timeout "$patience" rule test me see x
expect_text out '^gateway:127.0.0.1 may see'

# A client that reaches a gateway's port does not take the gateway for a node.
free_ports 1
"$bin/gateways/redis/lockd-redis" --listen "127.0.0.1:${ports[-1]}" --server-cert copy/gateway.crt \
	--server-key copy/gateway.key 2>gateway.log &
gateway=$!
is_refused() { as_gateway --timeout 1s "${@:2}" ls 2>&1 | grep -q "$1"; }
eventually is_refused 'it was issued for a gateway' --endpoints "127.0.0.1:${ports[-1]}" || fail "a gateway passes for a node"
kill $gateway

expect_exit 0 "$lockctl" cert revoke gateway:127.0.0.1
expect_text out '4 certificates revoked'
cmp lockd-certs/ca.crl "$other/ca.crl" || fail "another gateway has the old CRL"
eventually is_refused revoked || fail "the node accepts a revoked gateway"
echo ok

#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# java_gateway.sh BUILD: the Java package against a real gateway: extreme requests, every option, threads, TLS.
. "$(dirname "$0")/java.bash"
require java javac openssl
build_programs "$1" java
election_begin "$1" 1

: >lockd.conf
expect_exit 0 "$lockctl" cert nodes lockd.conf
expect_exit 0 "$lockctl" cert user alice
cp lockd-certs/ca.crt lockd-certs/users/alice/user.{crt,key} .
expect_exit 0 openssl req -x509 -newkey rsa:2048 -noenc -subj /CN=web -addext subjectAltName=IP:127.0.0.1 \
	-keyout web.key -out web.crt
(umask 077 && echo "visitor = alice $LOCKD_BEARER_TOKEN user.crt user.key" >https-users)
node_kill 1
node_start 1 --tls accept --tls-ca ca.crt --tls-cert lockd-certs/nodes/1/node.crt \
	--tls-key lockd-certs/nodes/1/node.key || fail "the node does not start with TLS"
web_start --visitors https-users --https-cert web.crt --https-key web.key --https-ca ca.crt --tls-ca ca.crt \
	--tls-cert user.crt --tls-key user.key
eventually "$lockctl" lock first -- true || fail "the cluster does not serve"
printf '%s gateway.test\n' 127.0.0.2 127.0.0.1 >hosts
# With fewer than three processors, Java 17 does not use its common pool for futures.
# shellcheck disable=SC2154 # web_start sets it.
run_suite -XX:ActiveProcessorCount=4 -Djdk.net.hosts.file=hosts GatewayTests "$url"
run_suite CloseTests

# Each type of key, in the format that Vault writes by default and as its pem_bundle.
for type in rsa:2048 P-256 P-384 P-521 ed25519; do
	key=("$type") format=(-traditional)
	[[ $type != P-* ]] || key=(ec -pkeyopt "ec_paramgen_curve:$type")
	[ $type != ed25519 ] || format=()
	expect_exit 0 openssl req -x509 -newkey "${key[@]}" -noenc -subj "/CN=$type" -keyout $type.pkcs8 -out $type.crt
	expect_exit 0 openssl pkey -in $type.pkcs8 "${format[@]}" -out $type.key
	cat $type.key $type.crt >$type.pem
done
expect_exit 0 openssl pkey -in user.key -traditional -out user.sec1
run_suite CredentialTests "$url" "$root/tests/conformance/token_files.txt"
echo ok

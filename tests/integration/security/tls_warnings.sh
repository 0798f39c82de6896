#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# tls_warnings.sh BUILD: lockctl and lockd-web warn about the TLS files of nodes, gateways and clients. The cluster stays
# healthy, and each warning ends after its remedy.
# shellcheck source=tests/integration/harness/test.bash
. "$(dirname "$0")/../harness/test.bash"
# shellcheck source=tests/integration/harness/certificates.bash
. "$(dirname "$0")/../harness/certificates.bash"
cluster_begin "$(realpath "$1")" 3
cd "$folder" || exit 1
free_ports 2
web_port=${ports[-1]} redis_port=${ports[-2]}
certs=lockd-certs
cert() { expect_exit 0 "$lockctl" cert "$@"; }

# put FILE TARGET: a running program never sees a partial file.
put() { cp "$1" "$2.tmp" && mv "$2.tmp" "$2"; }
install_nodes() {
	local i file
	for i; do
		mkdir -p "host$i"
		for file in ca.crt ca.crl node.crt node.key; do put "$certs/nodes/$i/$file" "host$i/$file"; done
	done
}

health() { "$lockctl" health >health.out; }
page() { curl -fsS --cacert https.crt -H "Authorization: Bearer $1-0123456789abcdef" "https://127.0.0.1:$web_port/v1/nodes" >page.json; }
health_warns() { health && grep -qE "^warning: $1" health.out; }
page_warns() { page "$1" && jq -r '.warnings[]' page.json | grep -qE "^$2"; }
health_is_quiet() { health && [ "$(wc -l <health.out)" -eq 2 ]; }
page_is_quiet() { page app && jq -e '.warnings == []' page.json; }
expect_warning() { eventually health_warns "$1" || fail "no warning '$1' in: $(cat health.out)"; }
expect_page_warning() { eventually page_warns "$@" || fail "no warning '$2' for $1 in: $(jq .warnings page.json)"; }
expect_no_warning() { eventually health_is_quiet || fail "warnings remain: $(cat health.out)"; }
expect_no_page_warning() { eventually page_is_quiet || fail "warnings remain: $(jq .warnings page.json)"; }

for i in 1 2 3; do echo "peer = $i 127.0.0.1:${peer_port[i]} 127.0.0.1:${client_port[i]}"; done >lockd.conf
# Certificates with a short lifetime cause no warning while they are new.
cert nodes lockd.conf --days 7
for user in admin app hidden guest lost; do cert user "$user" --days 1; done
cert gateway web.example redis.example --days 7
install_nodes 1 2 3
for i in 1 2 3; do
	node_start "$i" --tls require --tls-ca "host$i/ca.crt" --tls-crl "host$i/ca.crl" --tls-cert "host$i/node.crt" \
		--tls-key "host$i/node.key"
done
cp $certs/ca.crt trusted.crt
export LOCKD_TLS_CA=$folder/trusted.crt
export LOCKD_TLS_CERT=$folder/$certs/users/admin/user.crt LOCKD_TLS_KEY=$folder/$certs/users/admin/user.key
eventually "$lockctl" rule set user:admin all || fail "cannot set the first rule"
expect_exit 0 "$lockctl" rule set user:app see,lock
expect_exit 0 "$lockctl" rule set gateway:web.example see

# The HTTPS certificate comes from another CA, so the nodes know nothing about it.
openssl ecparam -name prime256v1 -genkey -out https.key
issue_https() {
	openssl req -x509 -key https.key -subj /CN=web -addext subjectAltName=IP:127.0.0.1 -days "$1" -out new.crt &&
		mv new.crt https.crt
}
issue_https 1
write_users() { for user; do echo "user = $user $user-0123456789abcdef $certs/users/$user/user.crt $certs/users/$user/user.key"; done; }
(umask 077 && write_users app guest >web.users && write_users app hidden >redis.users)
start_gateways() {
	"$bin/web/lockd-web" --listen "127.0.0.1:$web_port" --users web.users --https-cert https.crt --https-key https.key \
		--tls-cert $certs/gateways/web.example/gateway-client.crt --tls-key $certs/gateways/web.example/gateway.key 2>web.log &
	gateways+=($!)
	"$bin/gateways/redis/lockd-redis" --listen "127.0.0.1:$redis_port" --users redis.users \
		--tls-cert $certs/gateways/redis.example/gateway-client.crt --tls-key $certs/gateways/redis.example/gateway.key 2>redis.log &
	gateways+=($!)
}
gateways=()
start_gateways
expect_no_warning
expect_no_page_warning

echo "the certificates of nodes"
cert renew node:1 node:2 --days 27
cert renew node:3 --days 29
backdate $certs/ca.{crt,key} $certs/nodes/?/node.crt
install_nodes 1 2 3
serves_its_file() {
	openssl s_client -connect "127.0.0.1:${client_port[$1]}" </dev/null | openssl x509 | cmp - "host$1/node.crt"
}
eventually serves_its_file 3 || fail "node 3 does not load its certificate"
expiry='expires on [0-9-]{10} UTC \(in [0-9]+ days\)'
nodes_expire="the certificate of nodes? 1.* $expiry; run 'lockctl cert renew node:1"
expect_warning "$nodes_expire"
expect_warning 'the certificate of (nodes 1 and|node) 2 ' # separate lines if midnight has passed between them
! grep node:3 health.out || fail "the warning comes too early"
expect_text health.out '^ok: 3 of 3 voters'
expect_page_warning guest "$nodes_expire"
status_warns() { "$lockctl" status 2>err && grep -qE "^lockctl: status: warning: $1" err; }
eventually status_warns "$nodes_expire" || fail "status has no warning: $(cat err)"
json_matches() { "$lockctl" "$1" --json | jq -e "$2"; }
eventually json_matches health '.warnings[0] | test("node:1")' || fail "health --json has no warning"
eventually json_matches status '.cluster.warnings[0] | test("node:1")' || fail "status --json has no warning"
cert renew node:1 node:2 node:3 --days 365
install_nodes 1 2 3
expect_no_warning

echo "idle gateways and their users"
cert renew user:hidden user:guest gateway:web.example gateway:redis.example --days 10
issue_https 10
backdate $certs/ca.{crt,key} $certs/users/{hidden,guest}/user.crt $certs/gateways/*/gateway-client.crt
backdate https.{crt,key} https.crt
# A connection keeps the certificate of its handshake unless that one is about to expire.
kill "${gateways[@]}" && wait "${gateways[@]}"
start_gateways
for principal in user:hidden user:guest gateway:web.example gateway:redis.example; do
	expect_warning "the certificate of $principal, connected from 127.0.0.1, $expiry; run 'lockctl cert renew $principal'"
done
[ "$(grep -c '^warning' health.out)" -eq 4 ] || fail "expected one line for each principal: $(cat health.out)"
expect_page_warning app 'the certificate of user:hidden'
expect_page_warning app "the certificate in --https-cert of this gateway $expiry"
expect_page_warning app "the certificate of a user of this gateway, .* $expiry"
expect_page_warning guest "your certificate on this gateway $expiry"
expect_page_warning guest "the certificate of a connected client or gateway $expiry"
! grep -E 'hidden|redis.example' page.json || fail "a user without permissions sees other clients"
cert renew user:hidden user:guest gateway:web.example gateway:redis.example --days 365
issue_https 90
expect_no_warning
expect_no_page_warning

echo "rejected files"
echo broken >broken && put broken host2/node.crt
expect_warning 'the changed TLS files of node 2 are rejected, .* on 127.0.0.1$'
install_nodes 2
expect_no_warning

echo "hosts that miss a revocation"
cert revoke user:lost
install_nodes 1
expect_warning 'the CRL of nodes 2 and 3 lacks 1 revocation, .*; install the current files on 127.0.0.1'
install_nodes 2 3
expect_no_warning

echo "a CA that expires before the certificates"
openssl x509 -in $certs/ca.crt -signkey $certs/ca.key -days 5 -out short.crt 2>err || fail "$(cat err)"
cp $certs/ca.key short.key && backdate $certs/ca.{crt,key} short.crt
for i in 1 2 3; do put short.crt "host$i/ca.crt"; done
expect_warning "a CA trusted by nodes 1, 2 and 3 $expiry; run 'lockctl cert renew authority'"
[ "$(grep -c '^warning' health.out)" -eq 1 ] || fail "a certificate is blamed for its CA: $(cat health.out)"
install_nodes 1 2 3
expect_no_warning

echo "a host misses steps of a CA replacement"
cert nodes lockd.conf --dir second
cat $certs/ca.crt second/ca.crt >both.crt
cat $certs/ca.crl second/ca.crl >both.crl
for file in trusted.crt host{1,2}/ca.crt; do put both.crt "$file"; done
expect_warning 'the nodes trust different sets of CAs \(nodes 1 and 2 versus node 3\)'
put both.crt host3/ca.crt
expect_no_warning
for i in 1 2 3; do put both.crl "host$i/ca.crl"; done
for file in node.key node.crt; do put "second/nodes/1/$file" "host1/$file"; done
expect_warning 'the nodes have certificates from different CAs \(node 1 versus nodes 2 and 3\)'

echo "a revoked node, which only a client without the CRL can still reach"
cert revoke node:3
cat $certs/ca.crl second/ca.crl >both.crl
put both.crl host3/ca.crl
is_revoked() { "$lockctl" health >health.out || true; grep -q '^warning: the certificate of node 3 is revoked' health.out; }
eventually is_revoked || fail "no warning about the revoked node: $(cat health.out)"
echo ok

#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# foreign_certificates.sh BUILD: under a company's CA, another service is no node, and a sub-CA that is restricted by URI
# cannot issue a principal as a common name.
. "$(dirname "$0")/../harness/test.bash"
cluster_begin "$(realpath "$1")" 3
cd "$folder" || exit
key=(-newkey ec -pkeyopt ec_paramgen_curve:P-256 -noenc -days 2)
issue() { expect_exit 0 openssl req -x509 -CA "$2.crt" -CAkey "$2.key" "${key[@]}" -keyout "$1.key" -out "$1.crt" "${@:3}"; }
service() { # NAME CA COMMON_NAME OPTION...
	issue "$1" "$2" -subj "/CN=$3" -addext basicConstraints=CA:FALSE -addext extendedKeyUsage=serverAuth,clientAuth "${@:4}"
	[ "$2" = root ] || cat "$2.crt" >>"$1.crt"
}
as() { "$lockctl" --tls-cert "$1.crt" --tls-key "$1.key" "${@:2}"; }
expect_exit 0 openssl req -x509 "${key[@]}" -keyout root.key -out root.crt -subj /CN=root
issue by-uri root -subj /CN=by-uri -addext 'nameConstraints=critical,permitted;URI:pay.corp'
issue by-host root -subj /CN=by-host -addext 'nameConstraints=critical,permitted;DNS:pay.corp'
service node1 root lockd -addext subjectAltName=URI:spiffe://corp/lockd,IP:127.0.0.1
service node2 root wiki -addext subjectAltName=URI:spiffe://corp/wiki,IP:127.0.0.2
service node3 root lockd -addext subjectAltName=URI:spiffe://corp/lockd,IP:127.0.0.3
service admin root boss
service false-admin by-uri boss
service api by-uri api -addext subjectAltName=URI:spiffe://pay.corp/api
service ann by-host 'Ann Admin'
export LOCKD_TLS_CA=$folder/root.crt LOCKD_TLS_CERT=$folder/admin.crt LOCKD_TLS_KEY=$folder/admin.key

peers_are 1
endpoints_are 1
node_start 1 --tls-ca root.crt --tls-cert node1.crt --tls-key node1.key --first-admin boss --first-rule 'anybody lock'
cluster_wait_leader >/dev/null || fail "no leader"
for user in api ann; do expect_exit 0 as $user lock x -- true; done
expect_exit 69 as false-admin --timeout 2s backup copy
expect_text err 'the peer rejected our certificate'
expect_exit 0 as admin backup copy

for i in 2 3; do
	"$bin/lockd/lockd" --node $i --data node$i "${peer_flags[@]}" --tls-ca root.crt --tls-cert node$i.crt \
		--peer "$i 127.0.0.$i:${peer_port[i]} 127.0.0.$i:${client_port[i]}" --tls-key node$i.key 2>node$i.log &
	node_pid[i]=$! node_shell[i]=$!
done
eventually grep -q "neither the nodes' principal nor a member's host.*set node-principal" node2.log ||
	fail "another service is not refused"
eventually candidates_are 3 || fail "only the node with the nodes' principal should wait to join"

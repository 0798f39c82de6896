#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# tls_shared_revocations.sh BUILD: checks that nodes enforce the union of all CRLs that any of them has seen, across
# restarts and a replacement of the CA, until the operator undoes it. Node 3 has no CRL file.
. "$(dirname "$0")/../harness/test.bash"
export LOCKD_CONF_FIRST_RULE='anybody all'
cluster_begin "$(realpath "$1")" 3
cd "$folder" || exit 1
for i in 1 2 3; do echo "peer = $i 127.0.0.1:${peer_port[i]} 127.0.0.1:${client_port[i]}"; done >peers.conf
for ca in old new; do
	expect_exit 0 "$lockctl" cert nodes peers.conf --dir $ca
	expect_exit 0 "$lockctl" cert user admin ann bob eve --dir $ca
done
cp -r old original && cp -r old diverged && cp -r old/users old-users && cp -r new/users new-users
cp -r old/users/admin admin && cp old/ca.crt admin/ca.crt
for i in 1 2 3; do
	cp -r old/nodes/$i host$i
	printf '%s\n' 'tls = require' 'tls-ca = ca.crt' 'tls-cert = node.crt' 'tls-key = node.key' \
		'listen-metrics = 127.0.0.1:0' >host$i/lockd.conf
	[ $i -eq 3 ] || echo 'tls-crl = ca.crl' >>host$i/lockd.conf
done
export LOCKD_TLS_CA=admin/ca.crt LOCKD_TLS_CERT=admin/user.crt LOCKD_TLS_KEY=admin/user.key

start() { for i; do node_start "$i" --config "$folder/host$i/lockd.conf" || fail "node $i does not start"; done; }
count() { grep -c "$2" "node$1.log"; }
has_more() { [ "$(count "$1" "$2")" -gt "$3" ]; }
reload() {
	local i before
	for i; do
		before=$(count "$i" 'trigger=signal')
		kill -HUP "${node_pid[$i]}"
		eventually has_more "$i" 'trigger=signal' "$before" || fail "node $i does not reload"
	done
}
metric() {
	curl -sf "http://$(grep -o 'listening metrics=[0-9.:]*' "node$1.log" | tail -n 1 | cut -d= -f2)/metrics" |
		awk -v name="$2" '$1 == name {print $2}'
}
misses() { [ "$(metric "$1" lockd_tls_missing_revocations)" = "$2" ]; }
expect_missing() { eventually misses "$1" "$2" || fail "node $1 does not report $2 missing revocations"; }
# handshake NODE USER_DIRECTORY [INPUT]: prints the reply to a TLS handshake. The node closes the connection after the
# default input. A write can fail before the client has read an alert, so a check that is not repeated must send nothing.
handshake() {
	printf %s "${3-not a lockd frame}" | timeout "$patience" openssl s_client -quiet -connect "127.0.0.1:${client_port[$1]}" \
		-CAfile admin/ca.crt -cert "$2/user.crt" -key "$2/user.key" 2>&1
}
refuses() { handshake "$@" | grep -q 'alert certificate revoked'; }
admits() { handshake "$@" >reply; grep -q '^depth=0' reply && ! grep -q alert reply; }
expect_refused() { for i in $1; do eventually refuses "$i" "$2" || fail "node $i admits $2"; done; }
expect_admitted() { for i in $1; do eventually admits "$i" "$2" || fail "node $i refuses $2: $(cat reply)"; done; }
stored() { [ "$(grep -c 'BEGIN X509 CRL' "node$1/revocations")" = "$2" ]; }

echo "a revocation reaches nodes that were down, and a blank cluster bootstraps with it"
start 2
expect_admitted 2 old-users/ann
node_kill 2
expect_exit 0 "$lockctl" cert revoke user:ann --dir old
cp old/ca.crl host1
start 1 2 3
cluster_wait_leader >/dev/null || fail "no leader"
expect_refused "1 2 3" old-users/ann
expect_missing 1 0 && expect_missing 2 1 && expect_missing 3 1

echo "a diverged copy of the CA adds to it, and open connections are closed"
"$lockctl" watch --tls-cert old-users/bob/user.crt --tls-key old-users/bob/user.key >watch.log 2>&1 &
watch=$!
has_event() { "$lockctl" lock other -- true && [ -s watch.log ]; }
eventually has_event || fail "the watch does not start"
expect_exit 0 "$lockctl" cert revoke user:bob --dir diverged
cp diverged/ca.crl host2
eventually has_ended $watch || fail "bob stays connected"
expect_text watch.log 'has been revoked'
expect_refused "1 2 3" old-users/ann && expect_refused "1 2 3" old-users/bob && expect_admitted "1 2 3" old-users/eve
expect_missing 1 1 && expect_missing 2 1 && expect_missing 3 2

echo "older files and a restart undo nothing, even on a node that is alone"
for i in 1 2; do cp original/ca.crl host$i; done
expect_missing 1 2 && expect_missing 2 2
for i in 1 2 3; do eventually stored $i 2 || fail "node $i does not store both lists"; done
for i in 1 2 3; do node_kill $i; done
expect_exit 0 "$bin/lockd/lockd" check node1
! grep revocations out || fail "lockd check does not know the file"
start 1
refuses 1 old-users/ann '' && refuses 1 old-users/bob '' || fail "a restart has undone a revocation"

echo "a corrupt file and a failing write stop nothing"
echo garbage >node2/revocations && mkdir node2/revocations.new
start 2 3
expect_refused 2 old-users/ann
eventually grep -q 'dropped stored revocation lists' node2.log || fail "the corrupt file is not logged"
eventually grep -q 'cannot store the revocation lists' node2.log || fail "the failed write is not logged"
rmdir node2/revocations.new
eventually stored 2 2 || fail "the write is not repeated"

echo "the undo"
for i in 1 2 3; do echo 'share-revocations = no' >>host$i/lockd.conf; done
reload 1
expect_admitted 1 old-users/ann && expect_refused 2 old-users/ann
reload 2 3
for i in 1 2 3; do eventually test ! -e node$i/revocations || fail "node $i keeps its lists"; done
cp diverged/ca.crl host1
sed -i /share-revocations/d host?/lockd.conf
reload 1
expect_refused 1 old-users/bob && expect_admitted "2 3" old-users/bob
reload 2 3
expect_refused "1 2 3" old-users/bob && expect_admitted "1 2 3" old-users/ann
! grep 'require a restart' node?.log || fail "the key is not reloadable"

echo "a foreign CRL takes effect once its CA is trusted, and a holder survives the replacement of the CA"
"$lockctl" lock held --ttl 1m -- sh -c 'touch held; until [ -e replaced ]; do sleep 0.1; done' &
holder=$!
eventually test -e held || fail "the holder does not get the lock"
expect_exit 0 "$lockctl" cert revoke user:eve --dir new
cat old/ca.crt new/ca.crt | tee admin/ca.crt >host1/ca.crt
cat diverged/ca.crl new/ca.crl >host1/ca.crl
for i in 2 3; do eventually grep -q 'ignored revocation lists' node$i.log || fail "node $i accepts a foreign CRL"; done
expect_missing 3 1
for i in 2 3; do cp host1/ca.crt host$i; done
expect_refused "1 2 3" new-users/eve && expect_admitted "1 2 3" new-users/ann && expect_refused "1 2 3" old-users/bob
cp new/users/admin/user.* admin
for i in 1 2 3; do cp new/nodes/$i/node.* host$i && reload $i; done
for i in 1 2 3; do cp new/ca.crt new/ca.crl host$i && reload $i; done
for i in 1 2 3; do eventually stored $i 1 || fail "node $i keeps the old CA's list"; done
expect_missing 1 0 && expect_missing 3 1 && expect_refused "1 2 3" new-users/eve
eventually "$lockctl" show held || fail "the lock is gone"
touch replaced
wait $holder || fail "the holder has lost its lock"

echo "a reset sets the file aside"
node_kill 3
expect_exit 0 "$bin/lockd/lockd" reset --data node3 --yes
[ -e node3/previous-1/revocations ] && [ ! -e node3/revocations ] || fail "the file was not set aside"
echo ok

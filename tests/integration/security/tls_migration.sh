#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# tls_migration.sh BUILD: checks that a cluster under load migrates from plain connections to TLS without losing a lock,
# with one configuration change and SIGHUP at a time. Afterwards only clients with a valid certificate are admitted. All
# others get the reason, and can neither read nor change anything.
. "$(dirname "$0")/../harness/test.bash"
cluster_begin "$1" 3
lockctl=$bin/cli/lockctl pairs=$bin/tests/integration/pairs
cd "$folder" || exit 1

for i in 1 2 3; do echo "peer = $i 127.0.0.1:${peer_port[i]} 127.0.0.1:${client_port[i]}"; done >lockd.conf
expect_exit 0 "$lockctl" cert nodes lockd.conf
expect_exit 0 "$lockctl" cert user alice bob
certs=$folder/lockd-certs

# tls_is MODE NODE [LINE]: sets the node's TLS mode and an optional configuration LINE, and waits until it logs the
# mode.
tls_is() {
	local mode=$1 i=$2 files=$certs/nodes/$2 said
	said=$(grep -c "TLS: mode=$mode" "node$i.log")
	printf 'tls = %s\ntls-ca = %s/ca.crt\ntls-cert = %s/node.crt\ntls-key = %s/node.key\n%s\n' "$mode" "$files" "$files" "$files" "${3:-}" >"node$i.conf"
	kill -HUP "${node_pid[$i]}"
	eventually eval "[ \$(grep -c 'TLS: mode=$mode' node$i.log) -gt $said ]" || fail "node $i does not go to tls = $mode"
}
# as USER COMMAND…: runs the command with a copy of the user's certificate, which remains after a revocation.
cp -r "$certs/users" people
as() {
	local files=$folder/people/$1
	shift
	LOCKD_TLS_CA=$certs/ca.crt LOCKD_TLS_CERT=$files/user.crt LOCKD_TLS_KEY=$files/user.key "$@"
}
# Background commands use these flags instead of as(), so that $! is lockctl and not a subshell.
alice=(--tls-ca "$certs/ca.crt" --tls-cert people/alice/user.crt --tls-key people/alice/user.key)
bob=(--tls-ca "$certs/ca.crt" --tls-cert people/bob/user.crt --tls-key people/bob/user.key)
nodes_with() { "$@" "$lockctl" status --json | jq -r '[.nodes[] | select(.status == "OK") | .plain_nodes] | add'; }

for i in 1 2 3; do : >"node$i.conf"; node_start "$i" --config "node$i.conf"; done
cluster_wait_leader >/dev/null || fail "no leader"

touch plain secure
"$pairs" 0 16 --while plain --timeout-ms 10000 >plain.out 2>&1 &
load=$!
"$lockctl" lock held -- sh -c 'echo "$LOCKD_TOKEN" >token; while [ -e plain ]; do sleep 0.1; done' &
holder=$!
eventually test -s token || fail "the lock was not granted"
for i in 1 2 3; do tls_is accept "$i"; done
as alice "$pairs" 0 16 --while secure --timeout-ms 10000 >secure.out 2>&1 &
secured=$!
eventually eval '[ "$(nodes_with env)" = 6 ]' || fail "who comes without TLS: $("$lockctl" status)"
for i in 1 2 3; do tls_is dial "$i"; done
eventually eval '[ "$(nodes_with env)" = 0 ]' || fail "nodes still speak plain: $("$lockctl" status)"
"$lockctl" status --output node,tls >status.out || fail "status"
expect_text status.out 'dial; connected without TLS: 0 nodes, [1-9][0-9]* clients?: 127\.0\.0\.1:'
rm plain
wait $load || fail "the load broke off: $(cat plain.out)"
wait $holder || fail "the lock was lost"
for i in 1 2 3; do tls_is require "$i"; done

# Access rules apply to the principal in the certificate.
expect_exit 0 as alice "$lockctl" rule set user:alice all
expect_exit 77 as bob "$lockctl" lock ruled -- true
expect_exit 0 as alice "$lockctl" lock ruled -- true
expect_exit 0 as alice "$lockctl" rule set anybody all

# A client without a valid certificate gets the reason, and cannot change the cluster's state.
state() { as alice "$lockctl" show kept --json | jq -cS 'del(.answer, (.. | .held_ms?, .held_is_minimum?, .waited_ms?, .waited_is_minimum?, .age_ms?, .lease_ms?, .revision?))'; }
"$lockctl" "${alice[@]}" lock kept -- sleep 1000 &
kept=$!
eventually eval 'state | grep -q alice || state | grep -q kept' || fail "no lock under TLS"
before=$(state)
# refused WORDS COMMAND…
refused() {
	local words=$1
	shift
	! "$@" "$lockctl" --timeout 1s ls >out 2>err || fail "$words: got in: $(cat out)"
	expect_text err "$words"
	! grep -q kept out err || fail "learns a name: $(cat out err)"
	! "$@" "$lockctl" --timeout 1s revoke kept >out 2>err || fail "$words: could revoke a lock"
}
refused 'this node requires TLS' env
openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -noenc -days 9 -subj /CN=alice -addext extendedKeyUsage=clientAuth \
	-keyout own.key -out own.crt 2>/dev/null
warns_of_ca() { as alice "$lockctl" health 2>&1 | grep "does not trust the other's CA"; }
! warns_of_ca || fail "health warns before a CA was refused"
refused 'does not trust the issuing CA' env LOCKD_TLS_CA="$certs/ca.crt" LOCKD_TLS_CERT=own.crt LOCKD_TLS_KEY=own.key
eventually warns_of_ca || fail "health does not warn of the untrusted CA"
openssl req -new -newkey ec -pkeyopt ec_paramgen_curve:P-256 -noenc -subj /CN=alice -addext extendedKeyUsage=clientAuth -keyout late.key -out late.csr 2>/dev/null
openssl x509 -req -in late.csr -copy_extensions copyall -CA "$certs/ca.crt" -CAkey "$certs/ca.key" -days 0 -out late.crt 2>/dev/null
sleep 1.1
refused 'has expired' env LOCKD_TLS_CA="$certs/ca.crt" LOCKD_TLS_CERT=late.crt LOCKD_TLS_KEY=late.key

# Bob's certificate is revoked while he is connected.
"$lockctl" "${bob[@]}" lock bobs -- sleep 1000 &
bobs=$!
eventually eval 'as alice "$lockctl" ls | grep -q bobs' || fail "bob does not get in"
expect_exit 0 "$lockctl" cert revoke user:bob
for i in 1 2 3; do tls_is require "$i" "tls-crl = $certs/ca.crl"; done
refused 'revoked' as bob

# A user certificate cannot be used to impersonate node 3 while that node is down.
node_kill 3
mkdir thief
cp "people/alice/user.crt" thief/node.crt
cp "people/alice/user.key" thief/node.key
printf 'tls = dial\ntls-ca = %s\ntls-cert = thief/node.crt\ntls-key = thief/node.key\n' "$certs/ca.crt" >thief.conf
expect_exit 64 "$bin/lockd/lockd" --check-config --config thief.conf
expect_text err "is a client certificate"
openssl s_client -connect "127.0.0.1:${peer_port[1]}" -CAfile "$certs/ca.crt" -cert thief/node.crt -key thief/node.key </dev/null >out 2>&1
eventually grep -q "this port requires a node certificate, but the peer sent a client certificate" node1.log || fail "the peer port takes a user"
# A node certificate for another host is rejected too.
sed -i 's/127\.0\.0\.1/127.0.0.9/g' lockd.conf
expect_exit 0 "$lockctl" cert nodes lockd.conf
printf 'tls = dial\ntls-ca = %s/ca.crt\ntls-cert = %s/nodes/3/node.crt\ntls-key = %s/nodes/3/node.key\n' "$certs" "$certs" "$certs" >node3.conf
node_start 3 --config node3.conf
eventually grep -q 'the certificate does not match the host in the peer address of node 3' node2.log || fail "node 3 comes from nowhere"

[ "$(state)" = "$before" ] || fail "changed by strangers: $before, then $(state)"
rm secure
wait $secured || fail "the load over TLS broke off: $(cat secure.out)"
cat plain.out secure.out
kill $kept $bobs 2>/dev/null
wait $kept $bobs 2>/dev/null
echo ok

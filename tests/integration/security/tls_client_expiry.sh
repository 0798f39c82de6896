#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# tls_client_expiry.sh BUILD: checks that a node warns about a connected client whose certificate expires soon, and that
# the warning ends when the client's file is renewed. The client keeps its lock.
. "$(dirname "$0")/../harness/test.bash"
export LOCKD_CONF_FIRST_RULE='anybody all'
# shellcheck source=tests/integration/harness/certificates.bash
. "$(dirname "$0")/../harness/certificates.bash"
cluster_begin "$(realpath "$1")" 1
cd "$folder" || exit 1
echo "peer = 1 127.0.0.1:${peer_port[1]} 127.0.0.1:${client_port[1]}" >lockd.conf
expect_exit 0 "$lockctl" cert nodes lockd.conf
expect_exit 0 "$lockctl" cert user ann --days 20
expect_exit 0 "$lockctl" cert user bob --days 40
expect_exit 0 "$lockctl" cert user admin
node=lockd-certs/nodes/1 users=lockd-certs/users
backdate lockd-certs/ca.{crt,key} $users/ann/user.crt
node_start 1 --tls require --tls-ca $node/ca.crt --tls-cert $node/node.crt --tls-key $node/node.key \
	--listen-metrics 127.0.0.1:0 --metrics-principals yes --log-level debug
export LOCKD_TLS_CA=$node/ca.crt LOCKD_TLS_CERT=$users/admin/user.crt LOCKD_TLS_KEY=$users/admin/user.key
cluster_wait_leader >/dev/null || fail "no leader"

eventually grep -q 'listening metrics=' node1.log || fail "the metrics address is not logged"
http=http://$(grep -o 'listening metrics=[0-9.:]*' node1.log | cut -d= -f2)
end_of() { date -d "$(openssl x509 -noout -enddate -in "$users/$1/user.crt" | cut -d= -f2)" +%s; }
# reports USER [END]: the metric has this expiry for the user, or no series.
reports() {
	[ "$(curl -sf "$http/metrics" | grep -F "expiry_timestamp_seconds{file=\"client-cert\",user=\"user:$1\"}" | cut -d' ' -f2)" = "${2:-}" ]
}

declare -A holder
for user in ann bob; do
	"$lockctl" lock $user --ttl 1m --tls-cert $users/$user/user.crt --tls-key $users/$user/user.key -- \
		sh -c 'touch "$0.held"; until [ -e done ]; do sleep 0.1; done' $user 2>$user.log &
	holder[$user]=$!
	eventually test -e $user.held || fail "$user does not get the lock"
	eventually reports $user "$(end_of $user)" || fail "the metric lacks $user"
done
eventually grep -q "client's certificate expires soon.*user:ann.* hours=4" node1.log || fail "no warning"

# Only the connection with the expiring certificate is replaced, and only once.
ended() { grep -c 'client connection ended' node1.log; }
before=$(ended) bobs_end=$(end_of bob)
expect_exit 0 "$lockctl" cert renew user:ann user:bob --days 100
eventually reports ann "$(end_of ann)" || fail "ann still uses her old certificate"
has_ended_more() { [ "$(ended)" -gt "$before" ]; }
eventually has_ended_more || fail "ann's old connection stays open"
sleep 5 # The library checks its files every 2 s.
reports bob "$bobs_end" || fail "bob's connection was replaced"
[ "$(ended)" -eq $((before + 1)) ] || fail "$(($(ended) - before)) connections have ended"
[ "$(grep -c "client's certificate" node1.log)" -eq 1 ] || fail "the warning was repeated, or names bob"

touch "done"
for user in ann bob; do
	wait "${holder[$user]}" || fail "$user has lost the lock: $(cat $user.log)"
	[ ! -s $user.log ] || fail "$user's lockctl reports: $(cat $user.log)"
	eventually reports $user || fail "the metric still has $user"
done
echo ok

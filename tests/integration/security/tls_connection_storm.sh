#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# tls_connection_storm.sh BUILD [CLIENTS [STRANGERS]]: checks that many clients can connect over TLS at once. Then
# thousands of unauthenticated clients start a handshake and never finish it, which must not disturb a connected client.
. "$(dirname "$0")/../harness/test.bash"
export LOCKD_CONF_FIRST_RULE='anybody all'
cluster_begin "$1" 1
clients=${2:-200} strangers=${3:-10000}
cd "$folder" || exit 1
echo "peer = 1 127.0.0.1:${peer_port[1]} 127.0.0.1:${client_port[1]}" >lockd.conf
expect_exit 0 "$bin/cli/lockctl" cert nodes lockd.conf
expect_exit 0 "$bin/cli/lockctl" cert user alice
files=lockd-certs/nodes/1 alice=lockd-certs/users/alice
node_start 1 --tls require --tls-ca $files/ca.crt --tls-cert $files/node.crt --tls-key $files/node.key
export LOCKD_TLS_CA=$PWD/$alice/ca.crt LOCKD_TLS_CERT=$PWD/$alice/user.crt LOCKD_TLS_KEY=$PWD/$alice/user.key
expect_exit 0 "$bin/cli/lockctl" lock ready --wait $patience -- true

"$bin/tests/integration/connection_storm" "${client_port[1]}" "$clients" 60 "$LOCKD_TLS_CA" "$LOCKD_TLS_CERT" "$LOCKD_TLS_KEY" || fail "not all $clients clients got in"

touch go
# The load fails if it makes no progress for most of the 10 s that the unfinished handshakes last.
"$bin/tests/integration/pairs" 0 4 --while go --timeout-ms 9000 >pairs.out 2>&1 &
load=$!
eventually eval '"$bin/cli/lockctl" ls --json | grep -q name' || fail "no load"
"$bin/tests/integration/connection_storm" "${client_port[1]}" "$strangers" 10
rm go
wait $load || fail "strangers hurt a program that was in: $(cat pairs.out)"
cat pairs.out
expect_fast "the longest gap" "$(sed -nE 's/.*longest gap ([0-9]+) ms.*/\1/p' pairs.out)" 3000
expect_exit 0 "$bin/cli/lockctl" lock ready --wait $patience -- true
echo ok

#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# tls_client_library.sh BUILD: tests client programs against a cluster that requires TLS. Programs written without TLS
# support need only environment variables or a configuration file. exit() with open connections and a second copy of
# OpenSSL in the process are safe. Rejected clients receive the reason.
. "$(dirname "$0")/../harness/test.bash"
export LOCKD_CONF_FIRST_RULE='anybody all'
cluster_begin "$1" 3
lockctl=$bin/cli/lockctl programs=$bin/tests/integration
cd "$folder" || exit 1
for i in 1 2 3; do echo "peer = $i 127.0.0.1:${peer_port[i]} 127.0.0.1:${client_port[i]}"; done >lockd.conf
expect_exit 0 "$lockctl" cert nodes lockd.conf
expect_exit 0 "$lockctl" cert user ann bob eve
for i in 1 2 3; do
	certs=lockd-certs/nodes/$i
	node_start "$i" --tls require --tls-ca "$certs/ca.crt" --tls-cert "$certs/node.crt" --tls-key "$certs/node.key" --tls-crl "$certs/ca.crl"
done

# use_certificate PATH [CA_DIRECTORY]: later clients present PATH.crt and PATH.key, and trust that CA.
use_certificate() { export LOCKD_TLS_CA=${2:-lockd-certs}/ca.crt LOCKD_TLS_CERT=$1.crt LOCKD_TLS_KEY=$1.key; }
ann=lockd-certs/users/ann/user
use_certificate $ann
cluster_wait_leader >/dev/null || fail "no leader"

# Programs that were written for unencrypted connections.
expect_exit 0 "$programs/pairs" 2000 8
expect_exit 0 "$programs/lock_modes"
expect_exit 0 "$programs/tls_plugin_isolation"
# Other allocators, also together with another OpenSSL. A sanitizer has its own allocator, which cannot be replaced.
if ldd "$programs/tls_plugin_allocator" | grep -q 'lib[at]san'; then
	:
elif [ -n "$(LD_PRELOAD='libjemalloc.so.2 libtcmalloc_minimal.so.4' env true 2>&1)" ]; then
	echo "skipped: libjemalloc2 or libtcmalloc-minimal4 is not installed"
else
	expect_exit 0 env LD_PRELOAD=libjemalloc.so.2 "$programs/tls_plugin_allocator"
	expect_exit 0 env LD_PRELOAD=libtcmalloc_minimal.so.4 "$lockctl" lock tcmalloc -- true
	expect_exit 0 "$lockctl" revoke other-openssl --now
	expect_exit 0 env LD_PRELOAD=libjemalloc.so.2 "$programs/tls_plugin_isolation"
fi
# Connections that end during exit() cannot return their memory to OpenSSL.
for i in $(seq 40); do
	ASAN_OPTIONS=${ASAN_OPTIONS:-}:detect_leaks=0 timeout $patience "$programs/exit_while_connected" $((i * 211 % 5000)) 2>err || fail "program $i exited with status $? while it had open connections: $(cat err)"
done

# TLS settings from a configuration file, and then from flags, which take precedence. Both reach a nested lockctl.
unset LOCKD_TLS_CA LOCKD_TLS_CERT LOCKD_TLS_KEY
mkdir -p config/lockd
cp lockd-certs/users/ann/* config/lockd
printf 'tls-ca = ca.crt\ntls-cert = user.crt\ntls-key = user.key\n' >config/lockd/lockctl.conf
XDG_CONFIG_HOME=$folder/config expect_exit 0 "$lockctl" lock a -- "$lockctl" show a
bob=lockd-certs/users/bob/user
expect_exit 0 "$lockctl" lock a --tls-ca lockd-certs/ca.crt --tls-cert $bob.crt --tls-key $bob.key -- sh -c "cd / && '$lockctl' show a"

# Rejected connections: no certificate, a client of another CA, a client that trusts another CA, a revoked certificate.
refused() { expect_exit 69 "$lockctl" ls --timeout 2s; expect_text err "$1"; [ ! -s out ] || fail "a rejected client received output: $(cat out)"; }
refused 'this node requires TLS'
expect_exit 0 "$lockctl" cert nodes lockd.conf --dir other
expect_exit 0 "$lockctl" cert user ann --dir other
use_certificate other/users/ann/user
refused 'does not trust the issuing CA'
use_certificate $ann other
refused 'was not signed by a trusted CA'
use_certificate lockd-certs/users/eve/user
expect_exit 0 "$lockctl" ls
cp lockd-certs/users/eve/* .
expect_exit 0 "$lockctl" cert revoke user:eve
kill -HUP "${node_pid[@]}"
use_certificate user
eventually sh -c "! '$lockctl' ls --timeout 2s" || fail "the revoked certificate of eve is still accepted"
refused 'has been revoked'
use_certificate $ann
expect_exit 0 "$lockctl" ls
echo ok

#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# tls_client_library.sh BUILD: programs at a cluster that takes nothing but TLS. Those that were written without a thought of it need an
# environment or a file; exit() with live connections, fork() and another OpenSSL inside do no harm; and strangers are told why they are
# refused.
. "$(dirname "$0")/test.bash"
cluster_begin "$1" 3
lockctl=$bin/cli/lockctl programs=$bin/tests/integration
cd "$folder" || exit 1
for i in 1 2 3; do echo "peer = $i 127.0.0.1:${peer_port[i]} 127.0.0.1:${client_port[i]}"; done >lockd.conf
expect_exit 0 "$lockctl" cert nodes lockd.conf
expect_exit 0 "$lockctl" cert user ann bob eve
for i in 1 2 3; do
	of=lockd-certs/nodes/$i
	node_start "$i" --tls require --tls-ca "$of/ca.crt" --tls-cert "$of/node.crt" --tls-key "$of/node.key" --tls-crl "$of/ca.crl"
done

# show WHO [AUTHORITY]: that is whom programs show from here on
show() { export LOCKD_TLS_CA=${2:-lockd-certs}/ca.crt LOCKD_TLS_CERT=$1.crt LOCKD_TLS_KEY=$1.key; }
ann=lockd-certs/users/ann/user
show $ann
cluster_wait_leader 20 >/dev/null || fail "no leader"

# What was built for plain connections.
expect_exit 0 "$programs/pairs" 2000 8
expect_exit 0 "$programs/lock_modes"
expect_exit 0 "$programs/other_openssl"
# Other allocators, also together with another OpenSSL. A sanitizer has its own allocator, which cannot be replaced.
if ldd "$programs/other_allocator" | grep -q 'lib[at]san'; then
	:
elif [ -n "$(LD_PRELOAD='libjemalloc.so.2 libtcmalloc_minimal.so.4' env true 2>&1)" ]; then
	echo "skipped: libjemalloc2 or libtcmalloc-minimal4 is not installed"
else
	expect_exit 0 env LD_PRELOAD=libjemalloc.so.2 "$programs/other_allocator"
	expect_exit 0 env LD_PRELOAD=libtcmalloc_minimal.so.4 "$lockctl" lock tcmalloc -- true
	expect_exit 0 "$lockctl" break other-openssl --now
	expect_exit 0 env LD_PRELOAD=libjemalloc.so.2 "$programs/other_openssl"
fi
# Connections that end during exit() cannot return their memory to OpenSSL.
for i in $(seq 40); do
	ASAN_OPTIONS=${ASAN_OPTIONS:-}:detect_leaks=0 timeout 30 "$programs/exit_while_connected" $((i * 211 % 5000)) 2>err || fail "exit $? of program $i that left with live connections: $(cat err)"
done

# From a file, also for a lockctl in the command. What flags say goes before.
unset LOCKD_TLS_CA LOCKD_TLS_CERT LOCKD_TLS_KEY
mkdir -p config/lockd
cp lockd-certs/users/ann/* config/lockd
printf 'tls-ca = ca.crt\ntls-cert = user.crt\ntls-key = user.key\n' >config/lockd/lockctl.conf
XDG_CONFIG_HOME=$folder/config expect_exit 0 "$lockctl" lock a -- "$lockctl" show a
bob=lockd-certs/users/bob/user
expect_exit 0 "$lockctl" lock a --tls-ca lockd-certs/ca.crt --tls-cert $bob.crt --tls-key $bob.key -- sh -c "cd / && '$lockctl' show a"

# Strangers: nobody at all, of another authority, revoked, and a user in a node's place.
refused() { expect_exit 69 "$lockctl" ls --timeout 2s; expect_text err "$1"; [ ! -s out ] || fail "learnt: $(cat out)"; }
refused 'this node requires TLS'
expect_exit 0 "$lockctl" cert nodes lockd.conf --dir other
expect_exit 0 "$lockctl" cert user ann --dir other
show other/users/ann/user
refused 'does not trust the issuing CA'
show $ann other
refused 'was not signed by a trusted CA'
show lockd-certs/users/eve/user
expect_exit 0 "$lockctl" ls
cp lockd-certs/users/eve/* .
expect_exit 0 "$lockctl" cert revoke user:eve
kill -HUP "${node_pid[@]}"
show user
eventually 10 sh -c "! '$lockctl' ls --timeout 2s" || fail "eve is let in"
refused 'has been revoked'
show $ann
expect_exit 0 "$lockctl" ls
echo ok

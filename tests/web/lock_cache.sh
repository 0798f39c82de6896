#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# lock_cache.sh BUILD [LOCKS]: users share one cached list, and each sees exactly what the rules and certificates allow.
# With LOCKS, it instead measures the memory that 64 users with different rules need for that many locks.
. "$(dirname "$0")/web.bash"
script=$(realpath "$(dirname "$0")/lock_cache.py")
cluster_begin "$(realpath "$1")" 1
cd "$folder" || exit 1
echo "peer = 1 127.0.0.1:${peer_port[1]} 127.0.0.1:${client_port[1]}" >lockd.conf
users=(ann bob cyd)
[ -z "${2:-}" ] || users+=(team{1..61})
expect_exit 0 "$bin/cli/lockctl" cert nodes lockd.conf
expect_exit 0 "$bin/cli/lockctl" cert user web unused
expect_exit 0 "$bin/cli/lockctl" cert user "${users[@]}"
expect_exit 0 "$bin/cli/lockctl" cert revoke user:unused
certs=$folder/lockd-certs
for user in "${users[@]}"; do
	echo "visitor = $user 0123456789abcdef-$user $certs/users/$user/user.crt $certs/users/$user/user.key"
done >users
chmod 600 users
export LOCKD_TLS_CA=$certs/ca.crt LOCKD_TLS_CERT=$certs/users/web/user.crt LOCKD_TLS_KEY=$certs/users/web/user.key
node_start 1 --tls require --tls-ca "$certs/ca.crt" --tls-cert "$certs/nodes/1/node.crt" \
	--tls-key "$certs/nodes/1/node.key" --tls-crl "$certs/ca.crl" --first-rule 'anybody all' ||
	fail "the node does not start"
cluster_wait_leader >/dev/null || fail "no leader"
python3 -B "$script" "$bin" "${node_pid[1]}" "${2:-0}" || fail "$(tail -n 8 web.log)"
echo ok

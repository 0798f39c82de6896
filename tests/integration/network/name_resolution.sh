#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Checks name resolution: a name with several addresses, names for which the DNS server never responds, and loopback
# addresses on hosts with only IPv4 or only IPv6. Runs in a private network namespace with its own /etc/hosts and
# resolv.conf. Skipped (exit 77) without root.
if [ -z "${LOCKD_OWN_NETWORK:-}" ]; then
	unshare --net --mount true 2>/dev/null || { echo "skipped: network namespaces need root"; exit 77; }
	LOCKD_OWN_NETWORK=1 exec unshare --net --mount "$0" "$@"
fi
. "$(dirname "$0")/../harness/test.bash"
cluster_begin "$1" 3

# Configure a DNS server that never responds, so that a lookup blocks for minutes.
ip link set lo up
ip address add 10.77.0.1/32 dev lo
ip address add fd77::1/128 dev lo
ip route add 10.77.0.53/32 dev lo
printf 'nameserver 10.77.0.53\noptions timeout:30 attempts:5\n' >"$folder/resolv.conf"
printf 'hosts: files dns\n' >"$folder/nsswitch.conf"
# hosts_are LINE…
hosts_are() { printf '%s\n' "$@" >"$folder/hosts"; }
hosts_are '::1 localhost' '127.0.0.1 localhost' '127.0.0.1 third' '127.0.1.1 lock-1'
for file in resolv.conf nsswitch.conf hosts; do mount --bind "$folder/$file" "/etc/$file" || fail "no $file"; done
[ "$(getent ahosts localhost | awk 'NR == 1 {print $1}')" = ::1 ] || fail "localhost is not ::1 first: the case shows nothing"

# The nodes listen on 127.0.0.1. The first two are configured as localhost, which resolves to ::1 first.
host=([1]=localhost [2]=localhost [3]=third) peer_flags=()
for i in 1 2 3; do peer_flags+=(--peer "$i ${host[i]}:${peer_port[i]} ${host[i]}:${client_port[i]}"); done
for i in 1 2 3; do node_start $i; done
cluster_wait_leader >/dev/null || fail "no leader among nodes that are listed by name"
expect_exit 0 "$lockctl" --endpoints "localhost:${client_port[1]}" lock a --try -- true

# Node 3 is down, and lookups of its name now hang. Such names must not delay a client's request or its exit.
node_kill 3
hosts_are '::1 localhost' '127.0.0.1 localhost' '127.0.1.1 lock-1'
# client_address LOG: prints the client address from that node's log.
client_address() { sed -n 's/.* listening client=\([^ ]*\) .*/\1/p' "$folder/$1.log"; }
silent=$(printf 'silent-%d:7600,' 1 2 3 4 5)
expect_exit 0 timeout $patience "$lockctl" --endpoints "${silent}127.0.0.1:${client_port[1]}" lock a --try -- true
expect_exit 69 timeout $patience "$lockctl" --endpoints silent:7600 --timeout 12s lock a --try -- true
expect_text "$folder/err" 'silent:7600: .*(no DNS server responded|DNS lookup timed out)'

# By now node 1 has started several lookups of node 3. They must not delay its reconnection to node 2 or its shutdown.
node_kill 2
node_start 2
serves() { "$lockctl" --endpoints "127.0.0.1:${client_port[1]},127.0.0.1:${client_port[2]}" lock a --try -- true; }
eventually serves || fail "a name without an answer keeps the nodes apart"
for i in 1 2; do
	kill -TERM "${node_pid[$i]}"
	eventually test ! -e "/proc/${node_pid[$i]}" || fail "node $i waits for a name server before it ends"
	grep -q ' info stopped' "$folder/node$i.log" || fail "node $i did not end well"
done

# 127.0.0.1 works on a host whose other addresses are all IPv6, and ::1 on one whose other addresses are all IPv4.
ip address del 10.77.0.1/32 dev lo
node_start 1
node_start 2
eventually serves || fail "127.0.0.1 is no address on a machine with IPv6"

ip address add 10.77.0.1/32 dev lo
ip address del fd77::1/128 dev lo
"$bin/lockd/lockd" --data "$folder/six" --listen-client '[::1]:0' --listen-peer '[::1]:0' >"$folder/six.log" 2>&1 &
eventually grep -q ' info ready' "$folder/six.log" || fail "::1 is no address on a machine with IPv4: $(cat "$folder/six.log")"
expect_exit 0 "$lockctl" --endpoints "$(client_address six)" lock a --try -- true

# Log and error messages about host names.
printf 'nameserver 127.0.0.1\noptions timeout:1 attempts:1\n' >"$folder/resolv.conf" # nothing listens there
expect_exit 69 "$lockctl" --endpoints unknown:7600 --timeout 4s lock a --try -- true
expect_text "$folder/err" 'unknown:7600: .*the host name cannot be resolved'
expect_exit 1 "$bin/lockd/lockd" --tls off --data "$folder/named" --listen-client unknown:0 --listen-peer 127.0.0.1:0
expect_text "$folder/err" 'cannot listen on unknown:0: the host name cannot be resolved'
"$bin/lockd/lockd" --data "$folder/named" --listen-client lock-1:0 --listen-peer 127.0.0.1:0 >"$folder/named.log" 2>&1 &
eventually grep -q 'listen-client lock-1:[0-9]* is 127.0.1.1:' "$folder/named.log" || fail "no address for a name: $(cat "$folder/named.log")"
expect_text "$folder/named.log" 'lock-1:[0-9]* resolves to a loopback address'

# A link-local address, which needs an interface name.
ip address add fe80::77/64 dev lo nodad
"$bin/lockd/lockd" --tls off --data "$folder/near" --listen-client '[fe80::77%lo]:0' --listen-peer 127.0.0.1:0 >"$folder/near.log" 2>&1 &
eventually grep -q ' info ready' "$folder/near.log" || fail "no node at [fe80::77%lo]: $(cat "$folder/near.log")"
expect_exit 0 "$lockctl" --endpoints "$(client_address near)" lock a --try -- true
echo ok

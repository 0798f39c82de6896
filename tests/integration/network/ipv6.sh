#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Checks which address families each wildcard serves, on hosts with and without IPv6, and runs a secured cluster whose
# names have only IPv6 addresses. It has its own network, so every port is free. Skipped (exit 77) without root.
if [ -z "${LOCKD_OWN_NETWORK:-}" ]; then
	unshare --net --mount true 2>/dev/null || { echo "skipped: network namespaces need root"; exit 77; }
	[ -e /proc/net/if_inet6 ] || { echo "skipped: the kernel has no IPv6"; exit 77; }
	LOCKD_OWN_NETWORK=1 exec unshare --net --mount "$0" "$@"
fi
. "$(dirname "$0")/../harness/test.bash"
export LOCKD_CONF_TLS=off
ip link set lo up
ip address add 10.77.0.1/32 dev lo
cluster_begin "$(realpath "$1")" 3

accepts() { (exec 3<>"/dev/tcp/$1/$2") 2>/dev/null; }

# expect_hosts "HOST…" PORT…: the ports accept connections at these loopback addresses, and not at the other one.
expect_hosts() {
	local host port
	for port in "${@:2}"; do
		for host in $1; do eventually accepts "$host" "$port" || fail "port $port is closed at $host"; done
		for host in 127.0.0.1 ::1; do
			[[ $1 == *$host* ]] || ! accepts $host "$port" || fail "port $port is open at $host"
		done
	done
}

# single WILDCARD "HOST…": starts a single node, always with the same data, which must listen at the hosts.
single() {
	cluster_kill_all
	"$bin/lockd/lockd" --data "$folder/single" --listen-client "$1:7600" --listen-peer "$1:7601" \
		--listen-metrics "$1:7602" --log-level debug 2>"$folder/node0.log" &
	expect_hosts "$2" 7600 7601 7602
}

expect_sentinel() {
	expect_exit 0 redis-cli -h "$1" -p 7379 sentinel get-master-addr-by-name mymaster
	expect_text "$folder/out" "^$1\$"
}

# serves_ipv4 "HOST…": the listeners of a container accept IPv4 clients, and show them with IPv4 addresses.
serves_ipv4() {
	single '[::]' "$1"
	expect_exit 0 "$lockctl" health --wait $patience
	expect_exit 0 "$lockctl" lock a -- true
	eventually grep 'from=10.77.0.1:' "$folder/node0.log" || fail "the log lacks the IPv4 address of the client"
	"$bin/web/lockd-web" --listen '*:7680' --listen-metrics '*:7681' 2>"$folder/node-web.log" &
	"$bin/gateways/redis/lockd-redis" --listen '*:7379' --listen-metrics '*:7380' 2>"$folder/node-redis.log" &
	"$lockctl" campaign elector a --listen '*:7690' >/dev/null 2>&1 &
	expect_hosts "$1" 7680 7681 7379 7380 7690
	expect_sentinel 127.0.0.1 # Without a user file, only loopback clients are served.
	! grep ::ffff: "$folder"/node*.log || fail "a log has an IPv4-mapped address"
}

LOCKD_ENDPOINTS=10.77.0.1:7600
echo 1 >/proc/sys/net/ipv6/conf/lo/disable_ipv6
serves_ipv4 127.0.0.1
echo 0 >/proc/sys/net/ipv6/conf/lo/disable_ipv6
serves_ipv4 '127.0.0.1 ::1'
no_ipv6=$bin/tests/integration/libno_ipv6.so
LD_PRELOAD=$no_ipv6 serves_ipv4 127.0.0.1
LD_PRELOAD=$no_ipv6 expect_exit 1 timeout $patience "$bin/lockd/lockd" --data "$folder/refused" \
	--listen-peer 127.0.0.1:0 --listen-client '[::1]:0'
expect_text "$folder/err" 'cannot listen on \[::1\]'
single 0.0.0.0 127.0.0.1
single '*' 127.0.0.1
echo 1 >/proc/sys/net/ipv6/bindv6only
single '[::]' ::1
echo 0 >/proc/sys/net/ipv6/bindv6only
cluster_kill_all

ip address del 10.77.0.1/32 dev lo
for i in 1 2 3 4; do ip address add fd77::$i/128 dev lo nodad; done
printf 'fd77::%s pod%s\n' 1 1 2 2 3 3 >"$folder/hosts"
mount --bind "$folder/hosts" /etc/hosts
unset LOCKD_CONF_TLS
secured_write_files pod1 pod2 pod3
peer_flags=()
for i in 1 2 3; do peer_flags+=(--peer "$i pod$i:7601 pod$i:${client_port[i]}"); done
LOCKD_ENDPOINTS=pod1:${client_port[1]},pod2:${client_port[2]},pod3:${client_port[3]}
start() {
	"${node_under[@]}" "$bin/lockd/lockd" --config "${node_config[$1]}" --data "$folder/node$1" "${peer_flags[@]}" \
		--listen-peer "pod$1:7601" --listen-client "[::]:${client_port[$1]}" 2>>"$folder/node$1.log" &
	node_pid[$1]=$! node_shell[$1]=$!
}
for i in 1 2 3; do start $i; done
secured_set_rules env
eventually states_agree 3 || fail "no cluster over IPv6"

# Only node 3 resolves its name to its new address, so the others depend on its announcement.
node_kill 3 TERM
sed s/::3/::4/ "$folder/hosts" >"$folder/moved"
node_under=(unshare --mount sh -c "mount --bind '$folder/moved' /etc/hosts && exec \"\$@\"" sh)
start 3
expect_exit 0 "$lockctl" lock a --wait $patience -- true
eventually states_agree 3 || fail "node 3 is not reached at its new address"

"$bin/gateways/redis/lockd-redis" --listen '*:7379' --open 2>"$folder/node-redis.log" &
eventually accepts fd77::2 7379 || fail "lockd-redis does not listen"
expect_sentinel fd77::2
expect_exit 0 redis-cli -h fd77::2 -p 7379 set a owner nx px 60000
expect_text "$folder/out" '^OK$'
echo ok

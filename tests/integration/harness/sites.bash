# SPDX-License-Identifier: Apache-2.0
# Sourced instead of test.bash by the tests that span several sites. Site S is a network namespace with the address
# 10.0.0.S. The test itself runs in a private namespace that reaches every site. Skipped (exit 77) without root.
#
#   sites_begin BUILD SITE…       like cluster_begin, with the site of each node
#   site_node_start I [FLAGS…]    like node_start; node_kill stops the node
#   in_site S COMMAND…            runs a client; `spawn_in_site` does so in the background, and $! is its process ID
#   drop_packets A B              silently drops what site A sends to site B
#   break_link A B                the same in both directions
#   repair_link A B
#   local_ports A B PORT          prints the local ports of site A's connections to that port of site B
#   forget_ports A PORT…          silently drops the packets of site A's connections with these local ports
if [ -z "${LOCKD_OWN_NETWORK:-}" ]; then
	unshare --net ip link add br0 type bridge 2>/dev/null || { echo "skipped: network namespaces need root"; exit 77; }
	LOCKD_OWN_NETWORK=1 exec unshare --net "$0" "$@"
fi
# shellcheck source=tests/integration/harness/test.bash
. "$(dirname "${BASH_SOURCE[0]}")/test.bash"

declare -A site_pid site_of

in_site() { nsenter --target "${site_pid[$1]}" --net "${@:2}"; }
spawn_in_site() { nsenter --target "${site_pid[$1]}" --net "${@:2}" & }
has_own_network() { [ ! "/proc/$1/ns/net" -ef /proc/self/ns/net ]; }

add_site() {
	unshare --net sleep infinity &
	site_pid[$1]=$!
	eventually has_own_network $! &&
		ip link add "site$1" master br0 up type veth peer name eth0 netns $! &&
		in_site "$1" sh -ec "ip link set lo up; ip address add 10.0.0.$1/24 dev eth0; ip link set eth0 up"
}

sites_begin() {
	local i=0 site
	ip link set lo up
	cluster_begin "$1" $(($# - 1))
	{ ip link add br0 up type bridge && ip address add 10.0.0.100/24 dev br0; } || fail "cannot add a bridge"
	endpoints='' peer_flags=()
	for site in "${@:2}"; do
		i=$((i + 1))
		site_of[$i]=$site
		[ -n "${site_pid[$site]:-}" ] || add_site "$site" || fail "cannot add site $site"
		endpoints+="${endpoints:+,}10.0.0.$site:${client_port[i]}"
		peer_flags+=(--peer "$i 10.0.0.$site:${peer_port[i]} 10.0.0.$site:${client_port[i]}")
	done
	export LOCKD_ENDPOINTS=$endpoints
}

is_listening() { (exec 3<>"/dev/tcp/$1/$2"); }

site_node_start() {
	local i=$1 host=10.0.0.${site_of[$1]}
	spawn_in_site "${site_of[$i]}" env LOCKD_CONF_TLS=off "$bin/lockd/lockd" --node "$i" --data "$folder/node$i" \
		--listen-peer "$host:${peer_port[i]}" --listen-client "$host:${client_port[i]}" "${peer_flags[@]}" "${@:2}" \
		>>"$folder/node$i.log" 2>&1
	node_pid[$i]=$! node_shell[$i]=$!
	eventually is_listening "$host" "${client_port[i]}" || fail "node $i does not start"
}

# The sender addresses its frames to a machine that does not exist, so neither end sees an error.
drop_packets() {
	in_site "$1" ip neighbour replace "10.0.0.$2" dev eth0 lladdr 02:00:00:00:00:01 nud permanent ||
		fail "cannot drop the packets from site $1 to site $2"
}

break_link() { drop_packets "$1" "$2" && drop_packets "$2" "$1"; }

repair_link() {
	in_site "$1" ip neighbour flush to "10.0.0.$2" nud permanent
	in_site "$2" ip neighbour flush to "10.0.0.$1" nud permanent
}

local_ports() { in_site "$1" ss -Htn state established dst "10.0.0.$2:$3" | awk '{sub(/.*:/, "", $3); print $3}'; }

# The bridge drops the packets, like a firewall that has lost its state, so neither end sees an error.
forget_ports() {
	local ports IFS=,
	[ $# -gt 1 ] || fail "site $1 has no such connection"
	ports="${*:2}"
	nft -f - <<-END || { echo "skipped: nftables cannot filter a bridge"; exit 77; }
		table bridge firewall { chain forward { type filter hook forward priority 0
			ip saddr 10.0.0.$1 tcp sport { $ports } drop
			ip daddr 10.0.0.$1 tcp dport { $ports } drop
		}; }
	END
}

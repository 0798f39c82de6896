#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# broken_site_link.sh BUILD plain|groups|tls: five nodes span three sites. The holders in site 2 keep their locks while
# its link to site 1 is broken, after the repair, and while its link to site 3 drops packets in one direction. They use
# lockctl, lockd-web and lockd-redis.
# shellcheck source=tests/integration/harness/sites.bash
. "$(dirname "$0")/../harness/sites.bash"
sites_begin "$1" 1 1 2 2 3
way=$2 groups=1 holders=()
[ "$way" != groups ] || groups=3
free_ports 2
web_port=${ports[-2]} redis_port=${ports[-1]}

if [ "$way" = tls ]; then
	certs=$folder/certs
	printf 'peer = %s\n' "${peer_flags[@]}" | grep -v -- --peer >"$folder/lockd.conf"
	expect_exit 0 "$lockctl" cert nodes "$folder/lockd.conf" --dir "$certs"
	expect_exit 0 "$lockctl" cert user ann --dir "$certs"
	export LOCKD_TLS_CA=$certs/ca.crt LOCKD_TLS_CERT=$certs/users/ann/user.crt LOCKD_TLS_KEY=$certs/users/ann/user.key
fi
for i in 1 2 3 4 5; do
	flags=(--groups "$groups")
	[ "$way" != tls ] || flags+=(--tls require --tls-ca "$certs/ca.crt" --tls-cert "$certs/nodes/$i/node.crt"
		--tls-key "$certs/nodes/$i/node.key")
	site_node_start "$i" "${flags[@]}"
done

leaders_are_spread() { "$lockctl" cluster groups --json | jq -e "[.groups[].leader] | unique | length == $groups"; }
lead() {
	eventually "$lockctl" cluster transfer "$1" || fail "node $1 does not become the leader"
	eventually leaders_are_spread || fail "the leaders are not spread"
}

# Each of the two holders behind a gateway renews a TTL of 10 s every 2 s, and exits when its lock is gone.
hold_through_web() {
	post() { curl -sS "http://127.0.0.1:$1/v1/lease/$2" -H 'Content-Type: application/json' -d "$3"; }
	local renewal status
	renewal=$(post "$1" acquire '{"name": "web", "ttl_ms": 10000}' | jq -c '{name: "web", token, keep_alive: true}')
	while sleep 2; do
		status=$(post "$1" renew "$renewal")
		[[ $status != *NOT_HOLDER* ]] || return
	done
}

hold_through_redis() {
	local reply
	exec 3<>"/dev/tcp/127.0.0.1/$1"
	printf 'SET job mine NX PX 10000\r\n' >&3
	while read -r reply <&3 && [ "$reply" != $':0\r' ] && sleep 2; do printf 'PEXPIRE job 10000\r\n' >&3; done
}

# hold_through_gateway web|redis PORT PROGRAM [OPTION…]
hold_through_gateway() {
	spawn_in_site 2 "$bin/$3" --listen "127.0.0.1:$2" "${@:4}" 2>>"$folder/node-$1.log"
	eventually in_site 2 bash -c "exec 3<>/dev/tcp/127.0.0.1/$2" || fail "lockd-$1 does not start"
	spawn_in_site 2 bash -c "$(declare -f "hold_through_$1"); hold_through_$1 $2"
	holders+=($!)
}

tokens() { "$lockctl" ls --json | jq -c '[.locks[] | [.name, .token]] | sort'; }
all_are_held() { tokens | jq -e "length == ${#holders[@]}"; }

# A lock that is not renewed has expired after 13 s.
expect_all_kept() {
	local holder
	sleep 13
	[ "$(tokens)" = "$granted" ] || fail "$1: the locks are $(tokens) instead of $granted"
	for holder in "${holders[@]}"; do
		! has_ended "$holder" || fail "$1: a holder has stopped: $(cat "$folder/holders.log")"
	done
}

lead 1
# The process ID selects the proxy, so there are many holders.
for i in 1 2 3 4 5 6 7 8; do
	spawn_in_site 2 "$lockctl" lock "job/$i" --kill-after 100ms -- sleep infinity 2>>"$folder/holders.log"
	holders+=($!)
done
hold_through_gateway web "$web_port" web/lockd-web --act
hold_through_gateway redis "$redis_port" gateways/redis/lockd-redis
eventually all_are_held || fail "the holders do not get their locks: $(tokens)"
granted=$(tokens)

break_link 1 2
expect_all_kept "without the link to site 1"
expect_exit 0 in_site 2 "$lockctl" lock new --try --timeout $patience -- true

repair_link 1 2
eventually "$lockctl" health || fail "the cluster does not recover: $("$lockctl" health)"
lead 5
expect_all_kept "after the repair"

# The holders may still reach site 1 through site 3.
drop_packets 3 2
expect_all_kept "without packets from site 3"
echo ok

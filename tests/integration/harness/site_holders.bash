# SPDX-License-Identifier: Apache-2.0
# Sourced after sites.bash. Runs lock holders in site 2 that use lockctl, lockd-web and lockd-redis.
#
#   start_holders            returns when the acquires of all holders have succeeded
#   expect_all_kept WHEN     waits for more than their TTL, and checks that all still hold the same locks
# shellcheck disable=SC2154 # sites.bash sets the variables.
holders=()

# Each of the two holders behind a gateway renews a TTL of 10 s every 2 s, and exits when its lock is gone. It creates
# the file $2 when its acquire has succeeded.
hold_through_web() {
	post() { curl -sS "http://127.0.0.1:$1/v1/lease/$2" -H 'Content-Type: application/json' -d "$3"; }
	local renewal status
	renewal=$(post "$1" acquire '{"name": "web", "ttl_ms": 10000}' |
		jq -ce 'select(.token) | {name: "web", token, keep_alive: true}') && touch "$2" || return
	while sleep 2; do
		status=$(post "$1" renew "$renewal")
		[[ $status != *NOT_HOLDER* ]] || return
	done
}

hold_through_redis() {
	local reply
	exec 3<>"/dev/tcp/127.0.0.1/$1"
	printf 'SET job mine NX PX 10000\r\n' >&3
	read -r reply <&3 && [ "$reply" = $'+OK\r' ] && touch "$2" || return
	while [ "$reply" != $':0\r' ] && sleep 2 && printf 'PEXPIRE job 10000\r\n' >&3; do read -r reply <&3 || return; done
}

# hold_through_gateway web|redis PORT PROGRAM [OPTION…]
hold_through_gateway() {
	spawn_in_site 2 "$bin/$3" --listen "127.0.0.1:$2" "${@:4}" 2>>"$folder/node-$1.log"
	eventually in_site 2 bash -c "exec 3<>/dev/tcp/127.0.0.1/$2" || fail "lockd-$1 does not start"
	spawn_in_site 2 bash -c "$(declare -f "hold_through_$1"); hold_through_$1 $2 '$folder/$1.held'"
	holders+=($!)
}

tokens() { "$lockctl" ls --json | jq -c '[.locks[] | [.name, .token]] | sort'; }
# The cluster lists a lock before its acquire has completed. A fault at that time may fail the acquire.
all_are_held() {
	local files=("$folder"/*.held)
	[ ${#files[@]} = ${#holders[@]} ] && tokens | jq -e "length == ${#holders[@]}"
}

# A lock that is not renewed has expired after 13 s.
expect_all_kept() {
	local holder
	sleep 13
	[ "$(tokens)" = "$granted" ] || fail "$1: the locks are $(tokens) instead of $granted"
	for holder in "${holders[@]}"; do
		! has_ended "$holder" || fail "$1: a holder has stopped: $(cat "$folder/holders.log")"
	done
}

start_holders() {
	local i
	free_ports 2
	# The process ID selects the proxy, so there are many holders.
	for i in 1 2 3 4 5 6 7 8; do
		spawn_in_site 2 "$lockctl" lock "job/$i" --kill-after 100ms -- \
			sh -c 'touch "$0" && exec sleep infinity' "$folder/$i.held" 2>>"$folder/holders.log"
		holders+=($!)
	done
	hold_through_gateway web "${ports[-2]}" web/lockd-web --act
	hold_through_gateway redis "${ports[-1]}" gateways/redis/lockd-redis
	eventually all_are_held || fail "the holders do not get their locks: $(tokens)"
	granted=$(tokens)
}

#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Fails over between the Redis servers of REDIS_HOSTS. See the recipe "A Redis primary with hot standbys".
#
# Redis forgets its replication offset in a restart, so the primary writes "TOKEN COUNTER" to a key every second. Any
# two majorities share a server, so the best copy of a majority has every counter that a majority has stored.
#
# The counter can stop while clients still write, and this script may then be dead or locked out. So each write also
# renews a heartbeat key that expires. Only a primary deletes expired keys, and it replicates the deletion in order. A
# copy that still stores the heartbeat therefore has at most 3 s of writes after its counter.
set -uo pipefail
port=6379 key=lockd:position heartbeat=lockd:heartbeat
empty='0 0 0' unmarked='0 1 0' # the positions of copies that lack the key: without and with other data
read -r -d '' -a hosts < <(tr ', \r' '\n' <<<"${REDIS_HOSTS:-}" | sort -u)

say() { echo "redis-standby: $*" >&2; }
fail() { say "$*"; exit 1; }
give_up() { say "not promoting this host: $*"; sleep 1; exit 1; } # The pause limits the rate of elections.
redis() { timeout 2 redis-cli -e -h "$1" -p $port "${@:2}"; }
info() { redis "$1" info 2>/dev/null | sed -n "s/^$2:\(.*\)\r/\1/p"; }
value_of() { lockctl leader "$1" --output value | sed 1d; }
is_listed() { [[ " ${hosts[*]} " == *" $1 "* ]]; }
is_linked() { [[ $(info "$1" master_host) == "$2" && $(info "$1" master_link_status) == up ]]; }
is_ahead() { ! printf '%s\n' "$1" "$2" | sort --version-sort --check=quiet; }
has_offset() { [ "$(info "$1" repl_backlog_active)" = 1 ]; }

# lua HOST FLAGS SCRIPT [ARGUMENT]: unlike a plain SET, a script can also write when Redis has reached maxmemory.
lua() { redis "$1" eval "#!lua flags=$2"$'\n'"$3" 2 $key $heartbeat "${@:4}"; }
may_write() { lua "$1" no-writes 'assert(redis.acl_check_cmd("set", KEYS[1], ""), "SET is forbidden")' >/dev/null; }
# Redis finds expired keys by sampling each database, so the heartbeat would be deleted late among the user's keys.
write_position() {
	lua "$1" allow-oom 'redis.call("set", KEYS[1], ARGV[1])
		redis.pcall("select", 15) redis.call("set", KEYS[2], "", "ex", 3)' "$2"
}
# Unlike EXISTS, MEMORY USAGE finds a key that has expired but is still stored.
has_heartbeat() { [[ $(lua "$1" no-writes 'redis.pcall("select", 15) return redis.call("memory", "usage", KEYS[2])') ]]; }

# position HOST: prints "TOKEN COUNTER OFFSET". The offset orders the writes after the last counter.
position() {
	local mark offset databases
	mark=$(redis "$1" get $key) && offset=$(info "$1" master_repl_offset) && databases=$(info "$1" 'db[0-9]*') || return
	if [ -n "$mark" ]; then echo "$mark $offset"; elif [ -n "$databases" ]; then echo "$unmarked"; else echo "$empty"; fi
}

# follow HOST PRIMARY PORT: also disconnects the clients, so that they look up the primary again.
follow() {
	redis "$1" replicaof "$2" "$3" && redis "$1" client kill type normal && redis "$1" client kill type pubsub &&
		redis "$1" client unpause
} >/dev/null
detach() { follow "$1" 127.0.0.1 1; }

# attach HOST PRIMARY: replaces the host's data with that of the primary, unless it is from a later term.
attach() {
	local mark
	mark=$(redis "$1" get $key) && [[ $(info "$1" master_host) != "$2" ]] && ! is_ahead "${mark% *}" "$LOCKD_TOKEN" &&
		follow "$1" "$2" $port
} 2>/dev/null

# require_best_copy SELF: detaches the copies, so that they no longer change, and exits unless SELF may be promoted.
require_best_copy() {
	local self=$1 host at survivor stalled='' marked=0 empties=0 limit=$((SECONDS + 10))
	local -A copies
	for host in "${hosts[@]}"; do
		[ "$host" != "$self" ] || continue
		detach "$host" && at=$(position "$host") || { say "cannot read the copy of $host"; continue; }
		copies[$host]=$at
		# A demoted primary still sends its last writes.
		while ((SECONDS < limit)) && is_linked "$self" "$host" && is_ahead "$at" "$(position "$self")"; do sleep 0.1; done
	done
	detach "$self" && copies[$self]=$(position "$self") || give_up "its copy cannot be read; see the log of Redis"
	for host in "${!copies[@]}"; do
		at=${copies[$host]}
		! is_ahead "${at%% *}" "$LOCKD_TOKEN" || give_up "$host has a later fencing token than $LOCKD_TOKEN"
		! is_ahead "$at" "${copies[$self]}" || give_up "$host is ahead ($at > ${copies[$self]}); its candidate must run"
		case $at in "$empty") ((++empties)); continue ;; "$unmarked") continue ;; *) ((++marked)) ;; esac
		if [[ $host != "$self" && ${at% *} == "${copies[$self]% *}" ]]; then
			has_offset "$host" && has_offset "$self" || has_heartbeat "$host" || stalled=$host
		fi
	done
	survivor=$(value_of "$LOCKD_LOCK/survivor" 2>/dev/null)
	[ "${survivor:-$self}" = "$self" ] || give_up "the lease $LOCKD_LOCK/survivor names $survivor"
	[[ -n $survivor || -z $stalled ]] ||
		give_up "the position of $stalled had stopped, so it may have later writes; accept the newest copy with:" \
			"lockctl lease acquire $LOCKD_LOCK/survivor ADDRESS --ttl 1m --try"
	[ -n "$survivor" ] || ((marked * 2 > ${#hosts[@]} || empties == ${#hosts[@]})) ||
		give_up "only $marked of ${#hosts[@]} servers answer and have the key $key; start the others, or accept" \
			"this copy with: lockctl lease acquire $LOCKD_LOCK/survivor $self --ttl 1m --try"
}

lead() {
	local self=$1 host counter error written=''
	: "${LOCKD_TOKEN:?is set by lockctl campaign}"
	((${#hosts[@]} > 1)) || give_up "REDIS_HOSTS must list all hosts, but has fewer than two"
	is_listed "$self" || give_up "REDIS_HOSTS must list all hosts, including '$self'"
	redis "$self" ping >/dev/null || give_up "Redis is not ready at $self; see its log"
	[ "$(info "$self" run_id)" = "$(info 127.0.0.1 run_id)" ] || give_up "$self and 127.0.0.1 must be the same server"
	may_write "$self" || give_up "it cannot write the key $key; allow EVAL and SET for the default user of Redis"
	[[ $(info "$self" maxmemory_policy) != allkeys* || $(info "$self" maxmemory) == 0 ]] ||
		give_up "its maxmemory-policy can evict the key $key; use noeviction or a volatile policy"
	require_best_copy "$self"
	redis "$self" replicaof no one >/dev/null || exit
	say "$self is the primary"
	for ((counter = 1; ; counter++)); do
		if error=$(write_position "$self" "$LOCKD_TOKEN $counter" 2>&1); then
			written=yes
		else
			say "cannot write the key $key: ${error:-Redis does not answer}"
			# Until the first write, a copy of an earlier term can appear newer. NOREPLICAS also stops the clients.
			[[ -n $written || $error == NOREPLICAS* ]] || exit 1
		fi
		for host in "${hosts[@]}"; do [ "$host" = "$self" ] || attach "$host" "$self" & done
		sleep 1
	done
}

# Writes nothing, because a write also fails for causes that would move with the primary, such as maxmemory.
check() {
	local answer
	# PING fails if Redis cannot write to its disk.
	answer=$({ redis 127.0.0.1 ping && may_write 127.0.0.1 && redis 127.0.0.1 role; } 2>&1)
	[[ $answer == PONG?master* || $answer == *'max number of clients'* ]] ||
		fail "Redis is not a working primary; it answers '${answer//$'\n'/ }'"
}

demote() {
	local role
	role=$(redis 127.0.0.1 role) || fail "cannot demote Redis; start or restart it"
	[[ $role == slave* ]] || detach 127.0.0.1
}

# A recall cannot be undone, so the target must have every write before it.
switch() {
	local lock=$1 target=$2 seconds=${3:-10} host linked=1 at limit
	[[ $seconds =~ ^[1-9][0-9]{0,3}$ ]] || fail "the time limit '$seconds' must be a number of seconds, from 1 to 9999"
	is_listed "$target" || fail "REDIS_HOSTS must list all hosts, including '$target'"
	primary=$(value_of "$lock") && redis "$primary" role | grep -x master >/dev/null ||
		fail "found no primary; see the candidates' logs"
	[ "$primary" != "$target" ] || { say "$target is already the primary"; return; }
	is_linked "$target" "$primary" || fail "$target does not replicate from $primary; see its Redis log, and try again"
	for host in "${hosts[@]}"; do ! is_linked "$host" "$primary" || ((++linked)); done
	((linked * 2 > ${#hosts[@]})) || fail "only $linked of ${#hosts[@]} servers have a current copy; start the others"
	trap 'redis "$primary" client unpause >/dev/null' EXIT
	redis "$primary" client pause $(((seconds + 10) * 1000)) write >/dev/null && at=$(position "$primary") ||
		fail "cannot pause the writes on $primary; try again"
	is_ahead "$at" "$unmarked" || fail "$primary lacks the key $key; try again in a second"
	limit=$((SECONDS + seconds))
	while is_ahead "$at" "$(position "$target")"; do
		((SECONDS <= limit)) || fail "$target still lags after $seconds s, so $primary stays the primary; try again later"
		sleep 0.05
	done
	lockctl recall "$lock" --to "$target" --wait 30s || exit
	limit=$((SECONDS + 30))
	until [ "$(info "$target" role)" = master ]; do
		((SECONDS <= limit)) && [ "$(value_of "$lock")" = "$target" ] ||
			fail "$target was elected, but its promotion cannot be confirmed; see its candidate's log"
		sleep 0.1
	done
}

case ${1:-}/$# in
lead/2 | check/1 | demote/1 | switch/[34]) "$@" ;;
*) say "usage: ${0##*/} lead ADDRESS | check | demote | switch LOCK ADDRESS [SECONDS]"; exit 64 ;;
esac

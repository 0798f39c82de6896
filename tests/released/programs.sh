#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# programs.sh BUILD: programs that were compiled with the latest release work with the present nodes, using either their
# own library or the present one. The present programs work with the nodes of the release.
. "$(dirname "$0")/state.bash"
. "$(dirname "$0")/../web/web.bash"
cluster_begin "$1" 3
use_programs
present=$bin earlier=$old

# program BUILD NAME: prints the path of a client program.
program() { find -L "$1"/{,examples/,tests/integration/,tests/released/}"$2" -maxdepth 0 -type f -print -quit 2>/dev/null; }

client() { LD_LIBRARY_PATH=$library/client-lib timeout $((5 * patience)) "$@"; }
old_lockctl() { client "$clients/cli/lockctl" "$@"; } # state.bash calls it for the clients under test

# new_cluster 'NODE…' FLAG…
# shellcheck disable=SC2086 # $1 is a list.
new_cluster() {
	local i
	for i in "${!node_pid[@]}"; do node_kill "$i"; done
	rm -rf "$folder"/node[123]
	peers_are $1
	endpoints_are $1
	for i in $1; do bin=$servers node_start $i "${@:2}"; done
	cluster_wait_leader >/dev/null || fail "no leader"
}

# The common flags, the JSON fields that scripts read, and the basic calls of the library.
check_basics() {
	new_cluster '1 2 3'
	expect_exit 0 old_lockctl lock job --ttl 10s --wait $patience --label job -- \
		sh -c '[ "$LOCKD_TOKEN" -gt 0 ] && [ "$LOCKD_LOCK" = job ]'
	expect_exit 0 old_lockctl campaign leader value --try -E 3 -- "$clients/cli/lockctl" leader leader
	expect_exit 0 old_lockctl status
	expect_exit 0 old_lockctl cluster members
	eventually reports_three_nodes || fail "status --json: $(old_lockctl status --json)"
	expect_exit 0 client "$(program "$clients" calls)"
}
reports_three_nodes() {
	old_lockctl status --json |
		jq -e '[.nodes[] | select(.status == "OK" and .applied > 0 and .term > 0 and .version)] | length == 3'
}

# The clients set rules and end sessions in all groups.
check_groups() {
	local g
	new_cluster '1 2 3' --groups 3
	place_tags
	expect_exit 0 old_lockctl rule set anybody all
	expect_exit 0 old_lockctl rule set anybody see closed/
	for g in 1 2 3; do expect_exit 77 old_lockctl lock "closed/{g$g}" -- true; done
	expect_exit 0 old_lockctl rule remove anybody closed/
	for g in 1 2 3; do expect_exit 0 old_lockctl lock "closed/{g$g}" -- true; done
	expect_exit 1 old_lockctl rule remove anybody closed/

	# The holder is stopped, so only the cluster can release its locks.
	for g in 1 2 3; do
		hold_with_client "ended$g/{g3}" "ended$g/{g2}" "ended$g/{g1}" --ttl 1h
		freeze $!
		expect_exit 0 old_lockctl session end "$(holder_of "ended$g/{g$g}")" --now
		expect_exit 0 old_lockctl lock "ended$g/{g$g}" --try -- true
		expect_exit 0 old_lockctl lock "ended$g/{g1}" "ended$g/{g2}" "ended$g/{g3}" --wait $patience -- true
		thaw $!
	done
	hold_with_client 'evicted/{g3}' 'evicted/{g2}' --ttl 3s
	expect_exit 0 old_lockctl session end "$(holder_of 'evicted/{g2}')"
	expect_exit 0 old_lockctl lock 'evicted/{g2}' 'evicted/{g3}' --wait $patience -- true
	expect_exit 79 wait $!
}
holder_of() { old_lockctl show "$1" --json | jq -r .holder.id; }
hold_with_client() {
	rm -f "$folder/running"
	LD_LIBRARY_PATH=$library/client-lib "$clients/cli/lockctl" lock "$@" -- \
		sh -c ': >"$0"; exec sleep 3600' "$folder/running" 2>"$folder/holder" &
	eventually test -e "$folder/running" || fail "$1 is not held: $(cat "$folder/holder")"
}

# A lock is handed over within a release and between the two, and its slot moves under each holder.
check_handover() {
	local step build its_library
	rm -f "$folder"/{handover,leader?}
	for step in 1 2 3 4; do
		build=$clients its_library=$library
		[ $step != 3 ] || build=$servers its_library=$servers
		LD_LIBRARY_PATH=$its_library/client-lib "$(program "$build" successor)" service address "$folder/handover" \
			>"$folder/leader$step" 2>&1 &
		eventually grep -q '^leading' "$folder/leader$step" || fail "successor $step: $(cat "$folder/leader$step")"
		diff "$folder/leader1" "$folder/leader$step" || fail "successor $step did not inherit the lock"
		expect_exit 0 old_lockctl cluster move service --to $((step % 3 + 1))
		kill $!
		wait $! || fail "successor $step exits $?"
		expect_exit 75 old_lockctl lock service --try -- true
	done
}

check_library() {
	local name
	new_cluster 1 --groups 3
	eventually old_lockctl lock job --once-per 1h --try -- true || fail "no lock"
	in_cooldown job || fail "the cooldown does not start"
	for name in lock_modes run_under_lock release_nowait gateway_calls; do # Some of them freeze the node.
		expect_exit 0 client "$(program "$clients" $name)" "${node_pid[1]}"
	done
}

check_leases() {
	expect_exit 0 old_lockctl lease acquire lease --ttl 1h --request-id job
	expect_exit 0 old_lockctl lease run lease "$(token_of lease)" -- true
	expect_exit 0 old_lockctl lease release lease --request-id job
}

# A lock passes from one gateway to the other.
# shellcheck disable=SC2154 # web_start sets $url.
check_gateways() {
	LD_LIBRARY_PATH=$library/client-lib bin=$clients web_start --allow-writes
	free_ports 1
	LD_LIBRARY_PATH=$library/client-lib "$clients/gateways/redis/lockd-redis" --listen "127.0.0.1:${ports[-1]}" \
		--timeout 20s 2>>"$folder/redis.log" &
	eventually redis_replies PONG ping || fail "lockd-redis does not start: $(cat "$folder/redis.log")"
	redis_replies OK set job mine nx ex 600 || fail "SET does not acquire the lock"
	expect_exit 22 acquire_over_http
	redis_replies 1 del job || fail "DEL does not release the lock"
	expect_exit 0 acquire_over_http
	redis_replies '' set job mine nx ex 600 || fail "SET acquires a held lock"
	kill $!
	web_stop
}
redis_replies() { [ "$(redis-cli -p "${ports[-1]}" "${@:2}" 2>&1)" = "$1" ]; }
acquire_over_http() {
	curl -fsS "$url/v1/lease/acquire" -H 'Content-Type: application/json' \
		-d '{"name": "redis/0/job", "wait_ms": 0, "ttl_ms": 600000}'
}

# check NODE_BUILD CLIENT_BUILD LIBRARY_BUILD
check() {
	servers=$1 clients=$2 library=$3
	echo "nodes: $servers, clients: $clients, library: $library"
	client ldd "$clients/cli/lockctl" | grep -qF "$library/client-lib/liblockd.so.0" || fail "another library is loaded"
	check_basics
	check_groups
	check_handover
	check_library
	check_leases
	check_gateways
}

check "$present" "$earlier" "$earlier"
check "$earlier" "$present" "$present"
# A program built without a sanitizer cannot load a library built with one.
if grep -q '^LOCKD_SANITIZE:STRING=.' "$present/CMakeCache.txt"; then
	echo "skipped: old programs with a library that is built with a sanitizer"
else
	check "$present" "$earlier" "$present"
fi
echo ok

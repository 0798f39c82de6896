#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# upgrade.sh BUILD VERSION [OLD_BUILD]: a rolling upgrade of three nodes keeps all state, while clients of both releases
# compete for a lock: no request fails, no lock is lost, and no fencing token decreases. The mixed cluster serves under
# a leader of each release, and one node is downgraded again.
. "$(dirname "$0")/state.bash"
cluster_begin "$1" 3
use_release "$2"
use_programs "${3:-}"
flags=(--checkpoint-log-entries 64 --trailing-log-entries 16) # a restarted node needs snapshots
! release_has groups || flags+=(--groups 3)
timer_s=30 # longer than the upgrade
workers=() holders=() timers=()

# work COMMAND…: runs a client until the file `working` is removed.
work() {
	"$@" >>"$folder/work" 2>&1 &
	workers+=($!)
}

# take_leases LOCKCTL: appends a line to $folder/turns under each lease.
take_leases() {
	local token
	while [ -e "$folder/working" ]; do
		token=$("$1" lease acquire 'contended/{g1}' --ttl 1m --wait $patience --timeout $patience) || return
		echo "$token $1" >>"$folder/turns"
		"$1" lease renew 'contended/{g1}' "$token" --timeout $patience || return
		"$1" lease release 'contended/{g1}' "$token" --timeout $patience || return
		sleep 0.1
	done
}

# Each timer has a waiter, which records when it is granted the lock.
start_timers() {
	local g kind
	timers_began=$(now_ms)
	for g in 1 2 3; do
		hold "max-hold/{g$g}" --max-hold ${timer_s}s -- sleep 3600
		hold "ruled/{g$g}" -- sleep 3600
		expect_exit 0 old_lockctl lock "short-cooldown/{g$g}" --once-per ${timer_s}s -- true
		for kind in max-hold ruled short-cooldown; do
			{ old_lockctl lock "$kind/{g$g}" -- true && now_ms >"$folder/granted-$kind-$g"; } &
			timers+=("$kind-$g")
		done
	done
}

all_caught_up() { lockctl cluster members --json | jq -e '[.members[] | select(.caught_up and .fit)] | length == 3'; }

# lead NODE: under this leader, the cluster has its state and grants a lock, and every node applies the grant.
lead() {
	local revision i g
	eventually lockctl cluster transfer "$1" || fail "node $1 does not become the leader"
	expect_exit 0 lockctl lock halfway --wait $patience -- true
	if ! release_has groups; then
		revision=$(lockctl ls --json | jq -r .answer.revision)
		for i in 1 2 3; do expect_exit 0 lockctl ls --read session --at-least "$revision" --node $i; done
		return
	fi
	for g in 1 3; do
		expect_exit 0 lockctl cluster move migrating --to $g
		! release_has leases || expect_exit 0 lockctl cluster move moved-lease --to $g
	done
	expect_populated
	# The clients of earlier releases never pause, so the nodes are rarely at the same index.
	! release_has leases || eventually states_agree 3 || fail "the states differ: $(lockctl status --json)"
}

# replace NODE START_FUNCTION: stops the node, and starts the other release on the same data directory.
replace() {
	node_kill "$1" TERM || fail "node $1 exits $? on SIGTERM"
	"$2" "$1" "${flags[@]}" || fail "node $1 does not start"
	eventually all_caught_up || fail "node $1 does not catch up: $(lockctl cluster members)"
	lead "$1"
}

# expect_feature FEATURE ARGUMENT…: the mixed cluster refuses the command exactly if the release lacks the feature.
expect_feature() {
	if release_has "$1"; then
		expect_exit 0 lockctl "${@:2}"
	else
		expect_exit 70 lockctl "${@:2}"
		expect_text "$folder/err" upgrade
	fi
}

expect_mixed_leases() {
	local id mode
	id=$(now_ms)
	expect_feature lease_updates lease renew 'lease/{g1}' "$(token_of 'lease/{g1}')" --ttl 2h
	for mode in shared permits=1/2; do
		expect_feature shared_leases lease acquire "early/$mode" "--$mode" --request-id early
	done
	expect_exit 0 lockctl lease renew 'lease/{g1}' "$(token_of 'lease/{g1}')" --request-id first
	expect_exit 0 lockctl lease acquire withdrawn --ttl 1h --request-id "$id" --try
	expect_exit 0 lockctl lease release withdrawn --request-id "$id"
}

# The target already holds the lock, so a recall shows that a node has mistaken the operation.
expect_mixed_switchover() {
	expect_exit 0 lockctl lease acquire service a --ttl 1h --request-id service
	expect_feature switchover recall service --to a
	[ "$(lockctl why service --json | jq .recalled)" = false ] || fail "the holder was recalled"
}

for i in 1 2 3; do old_node_start $i "${flags[@]}"; done
cluster_wait_leader >/dev/null || fail "no leader"
if release_has groups; then
	hold migrating
	holders+=($!)
	eventually old_lockctl cluster move migrating --to 3 || fail "the slot does not move"
	expect_exit 0 old_lockctl rule set anybody all
	expect_exit 0 old_lockctl rule set anybody all ruled/ --max-hold ${timer_s}s
	populate
	hold 'renewed/{g2}' 'renewed/{g3}' -- sleep 3600
	holders+=($!)
	release_has group_clock || start_timers
fi
touch "$folder/working"
if release_has leases; then
	work take_leases old_lockctl
	work take_leases lockctl
else
	work "$bin/tests/released/work" "$folder/working" present
	for program in "$old"/work*; do
		work env "LD_LIBRARY_PATH=$old/client-lib" "$program" "$folder/working" "${program##*/}"
	done
fi

for step in '1 node_start' '1 old_node_start' '1 node_start' '2 node_start'; do
	replace "${step% *}" "${step#* }"
	! release_has leases || expect_mixed_leases
	! release_has leases || expect_mixed_switchover
done
lead 3
replace 3 node_start

! compgen -G "$folder/granted-*" || fail "a timer expired before the upgrade ended"
rm "$folder/working"
for pid in "${workers[@]}"; do wait "$pid" || fail "a request failed during the upgrade: $(cat "$folder/work")"; done
for timer in "${timers[@]}"; do
	within $((timer_s + patience)) test -s "$folder/granted-$timer" || fail "the timer $timer does not expire"
	elapsed=$(($(<"$folder/granted-$timer") - timers_began))
	[ $elapsed -ge $((timer_s * 1000)) ] || fail "the timer $timer expired after $elapsed ms"
done
for pid in "${holders[@]}"; do kill -0 "$pid" || fail "a holder lost its session: $(cat "$folder/holders")"; done

if release_has groups; then
	release_has rule_sync || expect_reconciled_rules
	expect_populated
	# A session that was opened before the upgrade can be ended in all of its groups.
	expect_exit 0 lockctl session end "$(lease_field 'multi/{g2}' .holder.id)" --now
	expect_exit 0 lockctl lock 'multi/{g2}' 'multi/{g3}' --wait $patience -- true
else
	expect_exit 0 "$bin/tests/released/calls"
fi
if release_has leases; then
	update_leases
	sort -cnu "$folder/turns" || fail "the fencing tokens do not increase"
	[ "$(cut -d ' ' -f 2 "$folder/turns" | sort -u | wc -l)" -eq 2 ] || fail "one release never got the lease"
fi
for id in a b; do
	eventually lockctl lease acquire several --shared --request-id $id --try || fail "the upgrade does not end"
done
! release_has leases || eventually lockctl recall service --to a || fail "no switchover after the upgrade"
echo ok

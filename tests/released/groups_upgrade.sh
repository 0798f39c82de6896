#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# groups_upgrade.sh BUILD OLD_BUILD: a rolling upgrade from 27a7588 with three groups keeps holders, waiters, cooldowns
# and max-hold timers, and replaces the access rules of every group with those of group 1.
. "$(dirname "$0")/groups.bash"
cluster_begin "$1" 3
export old=$2
timer_s=30 # longer than the upgrade
flags=(--groups 3 --checkpoint-log-entries 64 --trailing-log-entries 16) # a restarted node needs snapshots
for i in 1 2 3; do old_node_start $i "${flags[@]}"; done
place_tags
populate
diverge_rules
expect_exit 0 old_lockctl rule set anybody all ruled/ --max-hold ${timer_s}s
hold migrating
migrating=$!
expect_exit 0 old_lockctl cluster move migrating --to 3
group_facts old_lockctl >"$folder/facts"

touch "$folder/working"
LD_LIBRARY_PATH=$old/client-lib "$bin/tests/released/work" "$folder/working" old >"$folder/work" 2>&1 &
worker=$!
hold 'renewed/{g2}' 'renewed/{g3}' -- sleep 3600
renewed=$!

# Each timer has a waiter, which records when it is granted the lock.
began=$(now_ms) timed=()
for g in 1 2 3; do
	hold "max-hold/{g$g}" --max-hold ${timer_s}s -- sleep 3600
	hold "ruled/{g$g}" -- sleep 3600
	expect_exit 0 old_lockctl lock "short-cooldown/{g$g}" --once-per ${timer_s}s -- true
	for kind in max-hold ruled short-cooldown; do
		{ old_lockctl lock "$kind/{g$g}" -- true && now_ms >"$folder/granted-$kind-$g"; } &
		timed+=("$kind-$g")
	done
done

all_caught_up() { lockctl cluster members --json | jq -e '[.members[] | select(.caught_up and .fit)] | length == 3'; }
# replace NODE START_FUNCTION
replace() {
	node_kill "$1" TERM || fail "node $1 exits $? on SIGTERM"
	"$2" "$1" "${flags[@]}" || fail "node $1 does not start"
	eventually all_caught_up || fail "node $1 does not catch up: $(lockctl cluster members)"
	eventually lockctl cluster transfer "$1" || fail "node $1 does not become the leader"
	for g in 2 3; do expect_exit 0 lockctl cluster move migrating --to $g; done
	expect_populated "$folder/facts"
}
replace 1 node_start
replace 1 old_node_start
for i in 1 2 3; do replace $i node_start; done
expect_reconciled_rules
! compgen -G "$folder/granted-*" || fail "a timer expired before the upgrade ended, $(($(now_ms) - began)) ms after its start"
rm "$folder/working"
wait $worker || fail "a request failed during the upgrade: $(cat "$folder/work")"

for timer in "${timed[@]}"; do
	within $((timer_s + patience)) test -s "$folder/granted-$timer" || fail "the timer $timer does not expire"
	elapsed=$(($(<"$folder/granted-$timer") - began))
	[ $elapsed -ge $((timer_s * 1000)) ] || fail "the timer $timer expired after $elapsed ms"
done
for pid in $renewed $migrating; do kill -0 "$pid" || fail "a holder lost its session: $(cat "$folder/holders")"; done
expect_populated "$folder/facts"

# A session that was opened before the upgrade can be ended in all of its groups.
expect_exit 0 lockctl session end "$(lockctl show 'multi/{g2}' --json | jq -r .holder.id)" --now
expect_exit 0 lockctl lock 'multi/{g2}' 'multi/{g3}' --wait $patience -- true

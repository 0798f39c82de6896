# SPDX-License-Identifier: Apache-2.0
# Sourced by the tests of compatibility with 27a7588, the first release with several Raft groups. $old is the build
# directory of that release (see groups_build_and_run.sh). The tag {gN} in a lock name selects a slot in group N.
. "$(dirname "${BASH_SOURCE[0]}")/released.bash"

lockctl() { "$bin/cli/lockctl" "$@"; }
in_cooldown() { lockctl why "$1" | grep -q 'is in cooldown'; }
has_waiter() { old_lockctl show "$1" --json | jq -e '.waiting == 1'; }

# hold ARGUMENT…: runs the old `lockctl lock` in the background and waits until its first lock is held.
hold() {
	"$old/cli/lockctl" lock "$@" >/dev/null 2>>"$folder/holders" &
	eventually old_lockctl show "$1" || fail "$1 is not held: $(cat "$folder/holders")"
}

place_tags() {
	local g
	for g in 1 2 3; do eventually old_lockctl cluster move "{g$g}" --to $g || fail "{g$g} does not move"; done
}

# Creates every kind of lock in each group of the old cluster, and a migrated session.
populate() {
	local g
	for g in 1 2 3; do
		hold "held/{g$g}" --ttl 1h
		hold "held/{g$g}" --ttl 1h --wait 1h
		eventually has_waiter "held/{g$g}" || fail "held/{g$g} has no waiter"
		hold "shared/{g$g}" --ttl 1h --shared --delay 1h
		hold "permits/{g$g}" --ttl 1h --permits 2/3 --max-hold 1h
		expect_exit 0 old_lockctl lock "cooldown/{g$g}" --once-per 1h -- true
	done
	hold 'multi/{g3}' 'multi/{g2}' --ttl 1h -- sleep 3600
	hold migrated --ttl 1h
	for g in 2 3; do expect_exit 0 old_lockctl cluster move migrated --to $g; done
}

# group_facts LOCKCTL: prints the holders and waiters that populate created, the rules and the slot map.
group_facts() {
	local name
	for name in {held,shared,permits}/\{g{1,2,3}\} multi/\{g{2,3}\} migrated; do
		"$1" show "$name" --json | jq -c '{name, token, sessions: [.holder, .waiters[] | {id, pid, ttl_ms}]}'
	done
	"$1" rule ls --json | jq -c '.rules[]'
	"$1" cluster groups --output group,ranges
}

# expect_populated FILE: the cluster has the facts in FILE, and the options of the locks are in effect.
expect_populated() {
	local g
	group_facts lockctl | diff -u "$1" - || fail "the state has changed"
	for g in 1 2 3; do
		expect_exit 75 lockctl lock "held/{g$g}" --try -- true
		expect_exit 0 lockctl lock "shared/{g$g}" --shared --try -- true
		expect_exit 0 lockctl lock "permits/{g$g}" --permits 1/3 --try -- true
		expect_exit 75 lockctl lock "permits/{g$g}" --permits 2/3 --try -- true
		in_cooldown "cooldown/{g$g}" || fail "the cooldown in group $g is lost"
	done
}

# set_group_rule GROUP PREFIX RIGHTS: see group_rule_tool.c. Only the leader of the group accepts the request.
set_group_rule() {
	local port
	for port in "${client_port[@]}"; do "$bin/tests/released/group-rule" "$port" "$@" && return; done
}

# Leaves the old cluster with a rule that group 3 has in another form, one that only group 2 has, and one that only
# group 1 has.
diverge_rules() {
	local see=1 see_and_lock=3
	expect_exit 0 old_lockctl rule set anybody all
	expect_exit 0 old_lockctl rule set anybody see changed/
	eventually set_group_rule 3 changed/ $see_and_lock || fail "group 3 rejects the rule"
	eventually set_group_rule 2 extra/ $see || fail "group 2 rejects the rule"
	eventually set_group_rule 1 missing/ $see || fail "group 1 rejects the rule"
	expect_exit 0 old_lockctl lock 'changed/{g3}' -- true
	expect_exit 77 old_lockctl lock 'extra/{g2}' -- true
	expect_exit 0 old_lockctl lock 'missing/{g2}' -- true
}

is_reconciled() { grep -h event=rule-reconciled "$folder"/node*.log | grep "group=$1\$" | grep -q "prefix=\"$2\""; }

expect_reconciled_rules() {
	local rule g
	for rule in 3:changed/ 2:extra/ 2:missing/ 3:missing/; do
		eventually is_reconciled "${rule%:*}" "${rule#*:}" || fail "no event=rule-reconciled for $rule"
	done
	! is_reconciled 2 changed/ || fail "a rule that did not differ is logged as reconciled"
	for g in 1 2 3; do
		expect_exit 77 lockctl lock "changed/{g$g}" --try -- true
		expect_exit 0 lockctl lock "extra/{g$g}" --try -- true
		expect_exit 77 lockctl lock "missing/{g$g}" --try -- true
	done
}

# SPDX-License-Identifier: Apache-2.0
# Creates every kind of state that a release with three Raft groups can store, and checks that a cluster still has it.
# The tag {gN} in a lock name selects a slot in group N.
. "$(dirname "${BASH_SOURCE[0]}")/release.bash"

# Creates the state with the release's lockctl, and describes it in the files `facts` and `lease-facts`.
populate() {
	place_tags
	begin_switchover 'switchover/{g2}'
	populate_locks
	populate_leases
	populate_shared_leases
	lock_facts old_lockctl >"$folder/facts"
	lease_facts old_lockctl >"$folder/lease-facts"
}

expect_populated() {
	expect_locks "$folder/facts"
	! release_has leases || expect_leases "$folder/lease-facts"
	! release_has shared_leases || expect_shared_leases
	! release_has switchover || expect_switchover 'switchover/{g2}'
}

in_cooldown() { lockctl why "$1" | grep -q 'is in cooldown'; }
has_waiter() { old_lockctl show "$1" --json | jq -e '.waiting == 1'; }
lease_field() { lockctl show "$1" --json | jq -r "$2"; }
token_of() { lease_field "$1" .token; }

# ---- Locks of sessions -----------------------------------------------------------------------------------------------

# hold ARGUMENT…: runs the old `lockctl lock` in the background and waits until its first lock is held.
hold() {
	LD_LIBRARY_PATH=$old/client-lib "$old/cli/lockctl" lock "$@" >/dev/null 2>>"$folder/holders" &
	eventually old_lockctl show "$1" || fail "$1 is not held: $(cat "$folder/holders")"
}

place_tags() {
	local g
	for g in 1 2 3; do eventually old_lockctl cluster move "{g$g}" --to $g || fail "{g$g} does not move"; done
}

# Creates every kind of lock in each group of the old cluster, and a migrated session.
populate_locks() {
	local g
	for g in 1 2 3; do
		hold "held/{g$g}" --ttl 1h
		hold "held/{g$g}" --ttl 1h --wait 1h
		eventually has_waiter "held/{g$g}" || fail "held/{g$g} has no waiter"
		hold "shared/{g$g}" --ttl 1h --shared --lock-delay 1h
		hold "permits/{g$g}" --ttl 1h --permits 2/3 --max-hold 1h
		expect_exit 0 old_lockctl lock "cooldown/{g$g}" --once-per 1h -- true
	done
	hold 'multi/{g3}' 'multi/{g2}' --ttl 1h -- sleep 3600
	hold migrated --ttl 1h
	for g in 2 3; do expect_exit 0 old_lockctl cluster move migrated --to $g; done
}

# lock_facts LOCKCTL: prints the holders and waiters that populate_locks created, the rules and the slot map.
lock_facts() {
	local name
	for name in {held,shared,permits}/\{g{1,2,3}\} multi/\{g{2,3}\} migrated; do
		"$1" show "$name" --json | jq -c '{name, token, sessions: [.holder, .waiters[] | {id, pid, ttl_ms}]}'
	done
	"$1" rule ls --json | jq -c '.rules[] | del(.recursive, .log | select(not))'
	"$1" cluster groups --output group,ranges
}

# expect_locks FILE: the cluster has the facts in FILE, and the options of the locks are in effect.
expect_locks() {
	local g
	lock_facts lockctl | diff -u "$1" - || fail "the state has changed"
	for g in 1 2 3; do
		expect_exit 75 lockctl lock "held/{g$g}" --try -- true
		expect_exit 0 lockctl lock "shared/{g$g}" --shared --try -- true
		expect_exit 0 lockctl lock "permits/{g$g}" --permits 1/3 --try -- true
		expect_exit 75 lockctl lock "permits/{g$g}" --permits 2/3 --try -- true
		in_cooldown "cooldown/{g$g}" || fail "the cooldown in group $g is lost"
	done
}

# ---- Switchovers -----------------------------------------------------------------------------------------------------

waiters_are() { [ "$(lease_field "$1" '[.waiters[].label] | join(" ")')" = "$2" ]; }
expect_switchover() { waiters_are "$1" 'c b' || fail "the switchover is lost: $(lockctl show "$1" --json)"; }

# begin_switchover NAME: the second waiter is the target, and the holder ignores the recall.
begin_switchover() {
	local value queue=()
	expect_exit 0 old_lockctl lease acquire "$1" a --ttl 1h
	for value in b c; do
		LD_LIBRARY_PATH=$old/client-lib "$old/cli/lockctl" campaign "$1" $value --label $value \
			--ttl 1h --wait 1h 2>>"$folder/holders" &
		queue+=("$value")
		eventually waiters_are "$1" "${queue[*]}" || fail "$value does not wait for $1"
	done
	expect_exit 75 old_lockctl recall "$1" --to c --wait 1s
}

# ---- Access rules that differ between groups -------------------------------------------------------------------------

is_reconciled() { grep -h event=rule-reconciled "$folder"/node*.log | grep "group=$1\$" | grep -q "prefix=\"$2\""; }

# The data of 0.1.0-2 has a rule that group 3 has in another form, one that only group 2 has, and one that only group 1
# has.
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

# ---- Leases by name --------------------------------------------------------------------------------------------------

# Creates in each group of the old cluster a lease with a changed TTL and value, and a revoked one. One more has moved.
populate_leases() {
	local g
	for g in 1 2 3; do
		expect_exit 0 old_lockctl lease acquire "lease/{g$g}" "value $g" --ttl 1h --lock-delay 1h --request-id first
		expect_exit 0 old_lockctl lease renew "lease/{g$g}" "$(<"$folder/out")" --ttl 2h --value updated
		expect_exit 75 old_lockctl lease acquire "lease/{g$g}" --ttl 2h --try
		expect_exit 0 old_lockctl lease acquire "revoked/{g$g}" --ttl 1h
		expect_exit 0 old_lockctl revoke "revoked/{g$g}"
	done
	expect_exit 0 old_lockctl lease acquire moved-lease --ttl 1h
	for g in 2 3; do expect_exit 0 old_lockctl cluster move moved-lease --to $g; done
}

# lease_facts LOCKCTL
lease_facts() {
	local name
	for name in {lease,revoked}/\{g{1,2,3}\} moved-lease; do
		"$1" show "$name" --json | jq -c '{name, token, value, ttl_ms: .holder.ttl_ms}'
	done
}

# expect_leases FILE: the cluster has the facts in FILE, and renews exactly the leases that were not revoked.
expect_leases() {
	local g
	lease_facts lockctl | diff -u "$1" - || fail "the leases have changed"
	for g in 1 2 3; do
		expect_exit 0 lockctl lease renew "lease/{g$g}" "$(token_of "lease/{g$g}")"
		expect_exit 79 lockctl lease renew "revoked/{g$g}" "$(token_of "revoked/{g$g}")"
	done
}

# The leases of the old release accept updates, which need state machine version 11.
update_leases() {
	local name token
	for name in lease/\{g{1,2,3}\} moved-lease; do
		token=$(token_of "$name")
		eventually lockctl lease renew "$name" "$token" --ttl 3h --value new || fail "$name cannot be updated"
		[ "$(lease_field "$name" '"\(.token) \(.value) \(.holder.ttl_ms)"')" = "$token new 10800000" ] ||
			fail "$name after the update: $(lockctl show "$name")"
	done
}

# Creates in each group a lock with two shared leases, and a semaphore with a lease. One more shared lease has moved.
populate_shared_leases() {
	local g id
	for g in 1 2 3; do
		for id in a b; do expect_exit 0 old_lockctl lease acquire "readers/{g$g}" --shared --request-id $id --ttl 1h; done
		expect_exit 0 old_lockctl lease acquire "pool/{g$g}" --permits 2/3 --request-id a --ttl 1h
	done
	for id in a b; do expect_exit 0 old_lockctl lease acquire moved-readers --shared --request-id $id --ttl 1h; done
	for g in 2 3; do expect_exit 0 old_lockctl cluster move moved-readers --to $g; done
}

expect_shared_leases() {
	local name id
	for name in readers/\{g{1,2,3}\} moved-readers; do
		for id in a b; do expect_exit 0 lockctl lease renew "$name" "$(token_of "$name")" --request-id $id; done
		expect_exit 0 lockctl lock "$name" --shared --try -- true
		expect_exit 75 lockctl lock "$name" --try -- true
	done
	for name in pool/\{g{1,2,3}\}; do
		expect_exit 0 lockctl lock "$name" --permits 1/3 --try -- true
		expect_exit 75 lockctl lock "$name" --permits 2/3 --try -- true
	done
}

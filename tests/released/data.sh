#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# data.sh BUILD VERSION: a data directory and a backup that the release wrote with three groups open without loss.
. "$(dirname "$0")/state.bash"
cluster_begin "$1" 1
use_release "$2"
unpack node1 backup facts
! release_has leases || unpack lease-facts

expect_exit 0 "$bin/lockd/lockd" check "$folder/node1"
node_start 1
cluster_wait_leader >/dev/null || fail "no leader"
release_has rule_sync || expect_reconciled_rules
expect_populated
! release_has switchover || expect_switchover 'late-switchover/{g3}'
if ! release_has group_clock || release_has rule_timers; then # Its node was killed with timers of 2 s.
	is_recalled() { lockctl history "$1" --json | jq -e 'any(.history[]; .event == "recalled")'; }
	eventually is_recalled 'max-hold/{g3}' || fail "the max-hold timer does not expire"
	release_has group_clock || expect_exit 0 lockctl lock 'short-cooldown/{g2}' --wait $patience -- true
fi
if release_has leases; then
	update_leases
	lease_facts lockctl >"$folder/lease-facts"
fi

# The directory now has rows and log entries of both releases.
node_kill 1
node_start 1
cluster_wait_leader >/dev/null || fail "no leader after the restart"
expect_populated
if release_has lease_updates; then
	expect_exit 0 lockctl lease release 'lease/{g2}' --request-id first
	expect_exit 1 lockctl show 'lease/{g2}'
fi
node_kill 1
rm "$folder/node1.log"

# A restore ends all sessions and leases, and keeps the rules, the slot map and the order of fencing tokens.
expect_exit 0 lockctl backup --verify "$folder/backup"
expect_exit 0 "$bin/lockd/lockd" reset --data "$folder/node1" --yes
expect_exit 0 "$bin/lockd/lockd" restore "$folder/backup" --data "$folder/node1" --node 1 --yes \
	--listen-peer "127.0.0.1:${peer_port[1]}" --listen-client "127.0.0.1:${client_port[1]}"
expect_text "$folder/out" '^groups +3$'
# The longest TTL is that of an update. In the backup of 0.2.0, it is that of a refused acquire.
! release_has leases || expect_text "$folder/out" 'grants no locks for 7200 s'
node_start 1
eventually lockctl cluster resume --yes || fail "cannot end the waiting period"
release_has rule_sync || expect_reconciled_rules
diff -u <(grep -v '"token"' "$folder/facts") <(lock_facts lockctl 2>/dev/null | grep -v '"token"') ||
	fail "the restored rules or slot map differ"
for name in {cooldown,shared}/\{g{1,2,3}\}; do # The shared holders had a lock-delay.
	in_cooldown "$name" || fail "$name is not in cooldown after the restore"
	expect_exit 0 lockctl wake "$name"
done
grep '"token"' "$folder/facts" >"$folder/held"
[ "$(wc -l <"$folder/held")" -eq 12 ] || fail "the fixture lists other locks: $(cat "$folder/held")"
! release_has leases || grep moved-lease "$folder/lease-facts" >>"$folder/held"
while read -r name before; do
	after=$(lockctl lock "$name" --wait $patience -- printenv LOCKD_TOKEN) || fail "$name is not free"
	awk "BEGIN {exit !($after > $before)}" || fail "$name has token $after after $before, compared as doubles"
	((after % 1024 == 0)) || fail "$name has token $after, which a double may round"
done < <(jq -r '"\(.name) \(.token)"' "$folder/held")

# A superseded node adds its marker to the file `successors`, and omits what it cannot read of either.
if release_has successors; then
	unpack node-files
	node_kill 1
	cp "$folder/node-files/superseded" "$folder/node1"
	sed 's/^127.0.0.1/127.0.0.2/' "$folder/node-files/successors" >"$folder/node1/successors"
	cat "$folder"/{node1,node-files}/successors >"$folder/expected"
	node_start 1
	eventually cmp "$folder"/{expected,node1/successors} || fail "the successors are $(<"$folder/node1/successors")"
fi
echo ok

#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# groups_data.sh BUILD: checks that a data directory and a backup that 27a7588 wrote with three groups open without
# loss. See make_groups_fixture.sh for their contents.
. "$(dirname "$0")/groups.bash"
cluster_begin "$1" 1
tar -C "$folder" -xJf "$(dirname "$0")/27a7588.tar.xz" || fail "cannot unpack the fixture"

expect_exit 0 "$bin/lockd/lockd" check "$folder/node1"
node_start 1
expect_reconciled_rules
expect_populated "$folder/facts"
is_recalled() { lockctl history "$1" --json | jq -e 'any(.history[]; .event == "recalled")'; }
eventually is_recalled 'max-hold/{g3}' || fail "the max-hold timer does not expire"
expect_exit 0 lockctl lock 'short-cooldown/{g2}' --wait $patience -- true
# The directory now has rows and log entries of both releases.
node_kill 1
node_start 1
cluster_wait_leader >/dev/null || fail "no leader after the restart"
expect_populated "$folder/facts"
node_kill 1
rm -r "$folder/node1" "$folder/node1.log"

# A restore ends all sessions, and keeps the rules, the slot map and the order of fencing tokens.
expect_exit 0 lockctl backup --verify "$folder/backup"
expect_exit 0 "$bin/lockd/lockd" restore "$folder/backup" --data "$folder/node1" --node 1 --yes \
	--listen-peer "127.0.0.1:${peer_port[1]}" --listen-client "127.0.0.1:${client_port[1]}"
expect_text "$folder/out" '^groups +3$'
node_start 1
eventually lockctl cluster resume --yes || fail "cannot end the waiting period"
expect_reconciled_rules
diff -u <(grep -v '"token"' "$folder/facts") <(group_facts lockctl 2>/dev/null | grep -v '"token"') ||
	fail "the restored rules or slot map differ"
grep '"token"' "$folder/facts" | jq -r '"\(.name) \(.token)"' >"$folder/tokens"
[ "$(wc -l <"$folder/tokens")" -eq 12 ] || fail "the fixture lists other locks: $(cat "$folder/tokens")"
for name in {cooldown,shared}/\{g{1,2,3}\}; do # The shared holders had a lock-delay.
	in_cooldown "$name" || fail "$name is not in cooldown after the restore"
	expect_exit 0 lockctl wake "$name"
done
while read -r name before; do
	after=$(lockctl lock "$name" --try -- printenv LOCKD_TOKEN) || fail "$name is not free"
	[ "$after" -gt "$before" ] || fail "$name has token $after after $before"
done <"$folder/tokens"

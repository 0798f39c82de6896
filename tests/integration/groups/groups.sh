#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Checks a cluster bootstrapped with three Raft groups. Each group has a leader, also after its leader is killed and
# after a membership change. Status, metrics, `lockd check` and `lockd recover` cover all groups.
. "$(dirname "$0")/../harness/test.bash"
cluster_begin "$1" 3
lockd=$bin/lockd/lockd

node_start 1 --groups 3 --listen-metrics 127.0.0.1:0
for i in 2 3; do node_start $i --groups 3; done

# leads GROUP: prints the group's leader if all responding nodes agree on it.
leads() {
	$lockctl status --json | jq -r --argjson group "$1" \
		'[.nodes[] | select(.status == "OK") | {group, leader}, (.groups[] | {group, leader}) | select(.group == $group) | .leader]
		 | unique | if length == 1 and .[0] > 0 then .[0] else empty end'
}
all_are_led() { [ -n "$(leads 1)" ] && [ -n "$(leads 2)" ] && [ -n "$(leads 3)" ]; }
eventually all_are_led || fail "a group has no leader: $($lockctl status --json)"

expect_exit 0 "$lockctl" status
expect_text "$folder/out" ' LEADS( |$)'
exec {http}<>"/dev/tcp/127.0.0.1/$(grep -o 'listening metrics=.*' "$folder/node1.log" | cut -d: -f2)" || fail "no metrics"
printf 'GET /metrics HTTP/1.1\r\nHost: test\r\n\r\n' >&"$http"
cat <&"$http" >"$folder/out"
exec {http}>&-
expect_text "$folder/out" '^lockd_raft_term [1-9]'
for group in 2 3; do expect_text "$folder/out" "^lockd_raft_term\\{group=\"$group\"\\} [1-9]"; done

# The leader of group 2 is killed.
lost=$(leads 2)
node_kill "$lost"
moved() { [ "$(leads 2)" != "$lost" ] && all_are_led; }
eventually moved || fail "nobody has taken over group 2: $($lockctl status --json)"
node_start "$lost"

# No group depends on a node after its removal.
eventually members_are '1:voter 2:voter 3:voter' || fail "$($lockctl cluster members)"
expect_exit 0 "$lockctl" --timeout $patience cluster remove 3
node_kill 3
eventually all_are_led || fail "a group needs the node that was removed: $($lockctl status --json)"

# A single surviving node has the data of all groups and can be recovered.
for i in 1 2; do node_kill $i; done
expect_exit 0 "$lockd" check "$folder/node1"
for group in 2 3; do expect_text "$folder/out" "^  group $group +last entry [1-9]"; done
"$lockd" check --json "$folder/node1" | jq -e '[.content.groups[].group] == [2, 3]' >/dev/null || fail "check --json names no groups"
expect_exit 0 "$lockd" recover --data "$folder/node1" --node 1 --listen-peer "127.0.0.1:${peer_port[1]}" \
	--listen-client "127.0.0.1:${client_port[1]}" --yes
node_start 1
endpoints_are 1
alone() { [ "$(leads 1)$(leads 2)$(leads 3)" = 111 ]; }
eventually alone || fail "node 1 does not lead all groups alone: $($lockctl status --json)"

#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Checks the reuse of a node ID with another data directory. A reinstalled node replaces the old member through `cluster
# remove` followed immediately by `cluster add`. If two running nodes have the same ID, status shows both.
. "$(dirname "$0")/../harness/test.bash"
cluster_begin "$1" 3
for i in 1 2 3; do node_start $i; done
cluster_wait_leader >/dev/null || fail "no leader"
eventually members_are "1:voter 2:voter 3:voter" || fail "members: $($lockctl cluster members)"

for ((round = 0; round < 4; round++)); do
	node_kill 2
	rm -rf "$folder/node2"
	node_start 2
	eventually candidates_are 2 || fail "node 2 does not call: $($lockctl cluster members)"
	eventually "$lockctl" cluster remove 2 || fail "node 2 cannot be removed"
	expect_exit 0 "$lockctl" cluster add 2
	members_are "1:voter 2:voter 3:voter" || fail "members: $($lockctl cluster members)"
done

free_ports 2
other=127.0.0.1:${ports[-1]}
"$bin/lockd/lockd" --node 2 --data "$folder/other" --listen-peer "127.0.0.1:${ports[-2]}" --listen-client "$other" "${peer_flags[@]}" \
	2>"$folder/node2b.log" &
while port_is_free "${ports[-1]}"; do kill -0 $! || fail "the second node 2 did not start"; done
for ((i = 0; i < 10; i++)); do
	expect_exit 0 "$lockctl" --endpoints "$LOCKD_ENDPOINTS,$other" status --json
	# Compare endpoints, because the second node may be rejected before it can report its ID.
	jq -e --arg a "127.0.0.1:${client_port[2]}" --arg b "$other" \
		'[.nodes[].endpoint] | contains([$a, $b])' "$folder/out" >/dev/null ||
		fail "status does not show both: $(jq -c '.nodes[] | [.endpoint, .node, .status, .reason]' "$folder/out")"
done
$lockctl --endpoints "$other,$LOCKD_ENDPOINTS" lock x -- true || fail "the second node 2 is in the way"
echo "one number, one member"

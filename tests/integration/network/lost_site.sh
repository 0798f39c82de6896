#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# lost_site.sh BUILD: five voters and a spare span three sites, set up with the commands in docs/SITES.md. Without an
# operator, the holders in site 2 keep their locks through a broken link, the loss of the leader's site, and a node that
# never returns.
# shellcheck source=tests/integration/harness/sites.bash
. "$(dirname "$0")/../harness/sites.bash"
# shellcheck source=tests/integration/harness/site_holders.bash
. "$(dirname "$0")/../harness/site_holders.bash"
sites_begin "$1" 1 1 2 2 3 3
flags=(--reserve-mib 1 --spare-after-ms 5s)
members() { "$lockctl" cluster members --json | jq -e "$1"; }

all_peers=("${peer_flags[@]}")
peer_flags=("${all_peers[@]:0:10}")
for i in 1 2 3 4 5; do site_node_start "$i" "${flags[@]}"; done
eventually members '.leader > 0' || fail "no leader"
peer_flags=("${all_peers[@]}")
site_node_start 6 "${flags[@]}"
eventually members 'any(.candidates[]; .node == 6)' || fail "node 6 is not waiting to be added"
while read -r command; do
	PATH=$bin/cli:$PATH eventually sh -c "$command" || fail "$command"
done < <(grep '^lockctl ' "$(dirname "$0")/../../../docs/SITES.md")
eventually members '.leader <= 2' || fail "the preferred site does not lead"
start_holders

break_link 1 2
expect_all_kept "without the link to site 1"
members_are "1:voter 2:voter 3:voter 4:voter 5:voter 6:learner" || fail "one broken link has caused a swap"
repair_link 1 2
eventually members '.leader <= 2' || fail "the preferred site does not lead after the repair"

spawn_in_site 1 "$lockctl" lock lost --ttl 3s -- sleep infinity 2>/dev/null
eventually "$lockctl" show lost || fail "the holder in site 1 does not get its lock"
lost_holder=$!
break_link 1 2
break_link 1 3
kill -KILL $lost_holder
node_kill 1 KILL
node_kill 2 KILL
expect_exit 0 in_site 3 "$lockctl" lock lost --wait $patience --timeout $patience -- true
expect_all_kept "without site 1"

# The spare has replaced node 1 or node 2. In the first case, node 1 returns as a spare and replaces node 2.
repair_link 1 2
repair_link 1 3
site_node_start 1 "${flags[@]}"
eventually members_are "1:voter 2:learner 3:voter 4:voter 5:voter 6:voter" || fail "node 2 is not replaced"
eventually members '.leader == 1' || fail "node 1 does not lead again"

# Of the original voters, only two remain.
node_kill 3 KILL
node_kill 4 KILL
expect_all_kept "without nodes 2, 3 and 4"
echo ok

#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# swap_back.sh BUILD VERSION: lockctl reports a swap that the release has made, and the commands that undo it. The
# leader undoes its own swap only after the last member has been upgraded. If the release records its swaps, the
# upgraded nodes undo that swap instead.
. "$(dirname "$0")/release.bash"
. "$(dirname "$0")/../integration/harness/swaps.bash"
cluster_begin "$1" 5
use_release "$2"
unpack old
flags=(--spare-after-ms 5s --checkpoint-log-entries 16 --trailing-log-entries 16)
endpoints_are 1 2

upgrade() {
	node_kill "$1" TERM || fail "node $1 exits $? on SIGTERM"
	node_start "$1" "${flags[@]}" || fail "node $1 does not start"
	eventually lockctl health || fail "node $1 does not catch up: $(lockctl health)"
}

peers_are 1 2 3
for i in 1 2 3; do old_node_start $i "${flags[@]}"; done
peers_are 1 2 3 4 5
for i in 4 5; do old_node_start $i "${flags[@]}"; done
eventually lockctl cluster add 5 --learner || fail "node 5 is not added"
eventually lockctl cluster spare 4 || fail "node 4 does not become a spare"
node_kill 3 KILL
await_roles "1:voter 2:voter 3:replaced 4:voter 5:learner"
if release_has swap_back; then
	for i in 1 2 4 5; do node_kill $i; done
	for i in 1 2 3 4 5; do node_start $i "${flags[@]}"; done
	await_roles "1:voter 2:voter 3:voter 4:spare 5:learner"
	exit 0
fi
node_start 3 "${flags[@]}"
for i in 1 2 4; do upgrade $i; done
await_health "^warning: a spare has replaced node 3 as a voter, and the leader cannot swap them back"

expect_exit 0 lockctl cluster promote 3
expect_text "$folder/err" "a spare had replaced node 3 .* 1, 2, 3 and 4; .* for the former spare"
for verb in demote spare; do eventually lockctl cluster $verb 4 || fail "cluster $verb 4 fails"; done
await_roles "1:voter 2:voter 3:voter 4:spare 5:learner"

# Node 5 still runs the release.
node_kill 3 KILL
await_roles "1:voter 2:voter 3:replaced 4:voter 5:learner"
node_start 3 "${flags[@]}"
await_health "^warning: spare 4 has replaced node 3 as a voter; after node 5 is upgraded, the leader swaps"
for _ in {1..10}; do expect_exit 0 lockctl lock job --wait $patience -- true; done
! within 8 roles_are "1:voter 2:voter 3:voter 4:spare 5:learner" || fail "the leader has not waited for the upgrade"
expect_exit 0 old_lockctl status --output node,spare
expect_text "$folder/out" '^ *3 +.*was a voter'

upgrade 5
await_roles "1:voter 2:voter 3:voter 4:spare 5:learner"
eventually states_agree 5 || fail "the states differ"
echo ok

#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# spares.sh BUILD VERSION: a spare is refused while any member runs the release, and the release's lockctl shows a
# spare as a learner.
. "$(dirname "$0")/release.bash"
cluster_begin "$1" 4
use_release "$2"
unpack old
flags=(--checkpoint-log-entries 16 --trailing-log-entries 16)
is_healthy() { lockctl health --timeout 2s; }
# restart NODE START_FUNCTION
restart() {
	node_kill "$1" TERM || fail "node $1 exits $? on SIGTERM"
	"$2" "$1" "${flags[@]}" || fail "node $1 does not start"
	eventually is_healthy || fail "node $1 does not catch up: $(lockctl health)"
}
is_refused() { ! lockctl cluster spare 4 2>"$folder/err" && grep -q "$1" "$folder/err"; }

peers_are 1 2 3
endpoints_are 1 2 3
for i in 1 2 3; do old_node_start $i "${flags[@]}"; done
peers_are 1 2 3 4
eventually is_healthy || fail "the old cluster does not start"
node_start 4 "${flags[@]}"
eventually lockctl cluster add 4 --learner || fail "node 4 is not added"
eventually is_refused 'too old for this request; upgrade all nodes' || fail "old leader: $(<"$folder/err")"

for i in 1 2; do restart $i node_start; done
eventually lockctl cluster transfer 1 || fail "node 1 does not become the leader"
eventually is_refused 'node 3 runs a release without spares: upgrade' || fail "old follower: $(<"$folder/err")"

restart 3 node_start
eventually lockctl cluster spare 4 || fail "the upgraded cluster refuses a spare"
# The mark must also be in a checkpoint.
for _ in {1..10}; do expect_exit 0 lockctl lock job --wait $patience -- true; done
restart 3 node_start
eventually states_agree 4 || fail "the states differ"
expect_exit 0 old_lockctl cluster members
expect_text "$folder/out" '^ *4 +learner'
lockctl status --json | jq -e '.spares[0].node == 4 and all(.nodes[]; .repairs == 0)' ||
	fail "the restart has lost data"

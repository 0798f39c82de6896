#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# recovery.sh BUILD VERSION: a group is recovered although two of the three surviving nodes run the release, which does
# not report the term that it has stored. Each release leads group 1 during one recovery.
. "$(dirname "$0")/release.bash"
cluster_begin "$1" 5
use_release "$2"
unpack old
node_start 1 --groups 3
for i in 2 3 4 5; do old_node_start $i --groups 3; done
has_three_copies() {
	lockctl cluster copies 3 --json | jq -e '[.groups[].voters] == ["1,2,3,4,5", "2,3,4", "3,4,5"]'
}
token_of() { lockctl lock "$1" --wait $patience -- printenv LOCKD_TOKEN; }

eventually has_three_copies || fail "the replication factor is not reduced"
declare -A tokens
for group in 2 3; do
	expect_exit 0 lockctl cluster move "lock$group" --to $group --timeout $patience
	tokens[$group]=$(token_of "lock$group") || fail "group $group grants no lock"
done
node_kill 3
node_kill 4
for group in 2 3; do
	leader=$((group - 1))
	eventually lockctl cluster transfer $leader || fail "node $leader does not become the leader"
	eventually lockctl cluster recover $group --yes --timeout $patience || fail "node $leader recovers no group"
	expect_exit 0 lockctl cluster resume $group --yes --timeout $patience
	[ "$(token_of "lock$group")" -gt "${tokens[$group]}" ] || fail "group $group grants no greater token"
done

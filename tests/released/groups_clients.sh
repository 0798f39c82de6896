#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# groups_clients.sh SERVER_BUILD CLIENT_BUILD: lockctl and liblockd of one release set rules, lock, hand over and end
# sessions on a cluster of another release that has three groups. Run it with the releases in both orders.
. "$(dirname "$0")/groups.bash"
cluster_begin "$1" 3
old=$2 # The functions of groups.bash take their clients from here, whichever release is older.
client() { old_lockctl "$@"; }

# This program makes every call of the first release, and expects a new cluster with one group.
for i in 1 2 3; do node_start $i; done
cluster_wait_leader >/dev/null || fail "no leader"
expect_exit 0 "$old/tests/released/calls"
for i in 1 2 3; do node_kill $i; done
rm -r "$folder"/node[123]

for i in 1 2 3; do node_start $i --groups 3; done
place_tags

expect_exit 0 client rule set anybody all
expect_exit 0 client rule set anybody see closed/
for g in 1 2 3; do expect_exit 77 client lock "closed/{g$g}" -- true; done
expect_exit 0 client rule remove anybody closed/
for g in 1 2 3; do expect_exit 0 client lock "closed/{g$g}" -- true; done
expect_exit 1 client rule remove anybody closed/

expect_exit 0 "$old/tests/integration/lock_modes"

# A lock is handed over within each release and between them, and its slot moves under each holder.
step=0
for build in "$2" "$2" "$1" "$2"; do
	step=$((step + 1))
	"$build/examples/successor" service address "$folder/handover" >"$folder/leader$step" 2>&1 &
	eventually grep -q '^leading' "$folder/leader$step" || fail "successor $step: $(cat "$folder/leader$step")"
	diff "$folder/leader1" "$folder/leader$step" || fail "successor $step did not inherit the lock"
	expect_exit 0 client cluster move service --to $((step % 3 + 1))
	kill $!
	wait $! || fail "successor $step exits $?"
	expect_exit 75 client lock service --try -- true
done

# The holder is stopped, so only the cluster can release its locks.
for g in 1 2 3; do
	hold "ended$g/{g3}" "ended$g/{g2}" "ended$g/{g1}" --ttl 1h -- sleep 3600
	freeze $!
	expect_exit 0 client session end "$(client show "ended$g/{g$g}" --json | jq -r .holder.id)" --now
	expect_exit 0 client lock "ended$g/{g$g}" --try -- true
	# With 27a7588 on either side, sub-sessions have no parent. The holder closes the others when it notices.
	thaw $!
	expect_exit 0 client lock "ended$g/{g1}" "ended$g/{g2}" "ended$g/{g3}" --wait $patience -- true
done
hold 'evicted/{g3}' 'evicted/{g2}' --ttl 3s -- sleep 3600
expect_exit 0 client session end "$(client show 'evicted/{g2}' --json | jq -r .holder.id)"
expect_exit 0 client lock 'evicted/{g2}' 'evicted/{g3}' --wait $patience -- true
expect_exit 79 wait $!

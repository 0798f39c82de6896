#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# spares.sh BUILD: with two groups, a spare replaces a dead leader while a holder keeps its lock, and the cluster then
# survives another failure. `cluster add` warns of a dead voter, and `cluster replace` passes on priority and mark.
. "$(dirname "$0")/../harness/test.bash"
cluster_begin "$1" 7
metrics_port=${client_port[7]} # Node 7 never starts.
flags=(--groups 2 --reserve-mib 1 --spare-after-ms 5s)
members() { "$lockctl" cluster members --json | jq -e "$1"; }
spares_are() { "$lockctl" status --json | jq -e ".spares == $1"; }
is_counted() { curl --noproxy '*' -s "127.0.0.1:$metrics_port/metrics" | grep -x 'lockd_voters_replaced_total 1'; }
join() {
	peers_are 1 2 3 4 5 6
	node_start "$@"
	eventually members "any(.candidates[]; .node == $1)" || fail "node $1 is not waiting to be added"
}

peers_are 1 2 3
endpoints_are 1 2 3
node_start 1 "${flags[@]}" --listen-metrics "127.0.0.1:$metrics_port"
for i in 2 3; do node_start $i "${flags[@]}"; done
cluster_wait_leader >/dev/null || fail "no leader"
eventually "$lockctl" cluster move job --to 2 || fail "the lock does not move"
"$lockctl" lock job --ttl 1m -- sh -c "until [ -e '$folder/done' ]; do sleep 0.1; done" 2>"$folder/holder" &
holder=$!
eventually "$lockctl" show job || fail "the lock is not held"

join 4 "${flags[@]}"
eventually "$lockctl" cluster spare 4 || fail "node 4 does not become a spare"
eventually spares_are '[{node: 4, ready: true, replaced: false}]' || fail "node 4 is not a ready spare"
expect_exit 0 "$lockctl" cluster members --output node,role,spare
expect_text "$folder/out" '^ *4 +learner +yes'
expect_exit 64 "$lockctl" cluster spare 1
expect_text "$folder/err" 'node 1 is a voter'

eventually "$lockctl" cluster prefer 2 9 || fail "the priority is not set"
eventually members '.leader == 2' || fail "node 2 does not lead"
node_kill 2 KILL
eventually members_are "1:voter 2:learner 3:voter 4:voter" || fail "node 2 is not replaced"
eventually is_counted || fail "the swap is not counted"
expect_text "$folder/node1.log" 'event=voter-replaced voter=2 spare=4'
expect_exit 0 "$lockctl" status --output node,spare
expect_text "$folder/out" '^ *2 +not ready, was a voter'
expect_text "$folder/err" 'node 2 is unreachable .*a spare has replaced it'

node_kill 3 KILL
endpoints_are 1 4
expect_exit 0 "$lockctl" lock other --wait $patience --timeout $patience -- true

# The only spare is down, so node 3 remains a voter.
join 5 "${flags[@]}"
eventually "$lockctl" cluster add 5 --learner || fail "node 5 is not added"
expect_exit 0 "$lockctl" cluster prefer 3 5
expect_exit 0 "$lockctl" cluster add 5
expect_text "$folder/err" "warning: node 3 does not respond .* 3 of 4 voters; .*'lockctl cluster replace 3 5'"
expect_exit 0 "$lockctl" cluster replace 3 5
eventually members_are "1:voter 2:learner 4:voter 5:voter" || fail "node 3 is not removed"
eventually members '.members[] | select(.node == 5) | .priority == 5' || fail "node 5 lacks the priority of node 3"

# Replacing a former voter adds no voter, however often the command runs.
join 6 "${flags[@]}"
for _ in 1 2; do
	eventually "$lockctl" cluster replace 2 6 || fail "node 6 does not replace node 2"
	eventually members_are "1:voter 4:voter 5:voter 6:learner" || fail "the voters have changed"
	eventually spares_are '[{node: 6, ready: true, replaced: false}]' || fail "node 6 is not a spare"
done

touch "$folder/done"
wait $holder || fail "the holder has lost its lock: $(cat "$folder/holder")"
echo ok

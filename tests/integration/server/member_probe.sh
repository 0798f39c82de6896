#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# member_probe.sh BUILD SOURCE: with two groups, the probe of the Kubernetes manifests and the compose file accepts
# voters and learners that have caught up, but no node that is joining, cut off or removed. /readyz accepts no learner.
# shellcheck source=tests/integration/harness/test.bash
. "$(dirname "$0")/../harness/test.bash"
cluster_begin "$1" 4
free_ports 4
metrics_port=(unused "${ports[@]: -4}")
probe=$(sed -n '/readinessProbe:/{n;s/.*path: \([^,]*\),.*/\1/p}' "$2/containers/kubernetes.yaml")
expect_text "$2/containers/compose.yaml" "GET $probe HTTP.* >&3"

start() { node_start "$1" --groups 2 --reserve-mib 1 --listen-metrics "127.0.0.1:${metrics_port[$1]}"; }
get() { curl --noproxy '*' -s --max-time "$patience" -w '%{http_code}' "127.0.0.1:${metrics_port[$1]}$2" | tr '\n' ' '; }
answers() { get "$1" "$2" | grep -qxE "$3"; }
# expect_answer NODE PATH 'BODY STATUS'
expect_answer() { eventually answers "$@" || fail "node $1 answers $2 with '$(get "$1" "$2")' instead of '$3'"; }
expect_working_learner() {
	expect_answer 4 "$probe" 'ok 200'
	expect_answer 4 /readyz 'the node is a learner and does not vote 503'
}

echo "voters"
peers_are 1 2 3
endpoints_are 1 2 3
start 1
for path in "$probe" /readyz; do expect_answer 1 "$path" 'the node belongs to no cluster yet 503'; done
for i in 2 3; do start $i; done
for i in 1 2 3; do expect_answer $i "$probe" 'ok 200' && expect_answer $i /readyz 'ok 200'; done
eventually "$lockctl" cluster move job --to 2 || fail "the lock does not move"

echo "a joining node, a plain learner and a spare"
peers_are 1 2 3 4
start 4
eventually candidates_are 4 || fail "node 4 is not waiting to be added"
expect_answer 4 "$probe" 'the node belongs to no cluster yet 503'
eventually "$lockctl" cluster add 4 --learner || fail "node 4 is not added"
expect_working_learner
eventually "$lockctl" cluster spare 4 || fail "node 4 does not become a spare"
expect_working_learner

echo "a restarted spare"
node_kill 4 TERM
eventually "$lockctl" lock job -- true || fail "the cluster does not serve"
start 4
expect_working_learner

echo "a spare that hears no leader"
freeze "${node_pid[1]}" "${node_pid[2]}" "${node_pid[3]}"
expect_answer 4 "$probe" '(the node has no contact with the leader of a group|no leader is known) 503'
expect_answer 4 /healthz 'ok 200'
thaw "${node_pid[1]}" "${node_pid[2]}" "${node_pid[3]}"
expect_working_learner

echo "a removed spare"
eventually "$lockctl" cluster remove 4 || fail "node 4 is not removed"
expect_answer 4 "$probe" 'the node (is not a member of the cluster|has no contact with the leader of a group) 503'
echo ok

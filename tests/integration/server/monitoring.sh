#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# monitoring.sh BUILD SOURCE: checks the alert rules and the dashboard in examples/monitoring with a Prometheus server
# that scrapes three nodes. The rules load and fire when they should, every panel has data, and no alert fires for a
# healthy cluster or during a rolling restart.
. "$(dirname "$0")/../harness/test.bash"
command -v prometheus >/dev/null || { echo "skipped: prometheus is missing"; exit 77; }
from=$2/examples/monitoring
cluster_begin "$1" 3
free_ports 4
web=127.0.0.1:${ports[-1]}
metrics_port=("" "${ports[@]: -4:3}")

cp "$from/lockd-alerts.yml" "$(dirname "$0")/alerts.yml" "$folder"
python3 "$(dirname "$0")/alert_cases.py" "$from/lockd-alerts.yml" >"$folder/cases.yml" || fail "no test cases"
(cd "$folder" && promtool check rules lockd-alerts.yml && GOGC=800 promtool test rules alerts.yml cases.yml) >"$folder/out" 2>&1 || fail "promtool: $(cat "$folder/out")"

start() { node_start "$1" --groups 6 --listen-metrics "127.0.0.1:${metrics_port[$1]}"; }
targets=''
for i in 1 2 3; do
	start $i
	targets+="${targets:+, }127.0.0.1:${metrics_port[i]}"
done
cluster_wait_leader >/dev/null || fail "no leader"
cat >"$folder/prometheus.yml" <<end
global: {scrape_interval: 1s, evaluation_interval: 1s}
rule_files: [lockd-alerts.yml]
scrape_configs: [{job_name: locks, static_configs: [{targets: [$targets], labels: {cluster: test}}]}]
end
prometheus --config.file="$folder/prometheus.yml" --storage.tsdb.path="$folder/tsdb" --web.listen-address="$web" 2>"$folder/prometheus.log" &
prometheus=$!
trap 'kill $prometheus 2>/dev/null; wait $prometheus; cluster_end' EXIT

# Generate data for all panels: immediate grants, grants after a wait, and rejected requests.
(while :; do
	$lockctl lock busy -- true & $lockctl lock busy -- sleep 0.1
	wait $!
	$lockctl cluster transfer 77 2>/dev/null
done) &
load=$!
trap 'kill $load $prometheus 2>/dev/null; wait $prometheus; cluster_end' EXIT

ask() { promtool query instant "http://$web" "$1" 2>&1; }
# A result looks like "{…} => 0.0048 @[…]". NaN means that there were no samples.
shows_something() { ask "$1" | grep -E '=> ' | grep -vq '=> NaN'; }
while IFS=$'\t' read -r title query; do
	query=${query//\$job/locks} && query=${query//\$cluster/test}
	eventually shows_something "${query//\$__rate_interval/20s}" || fail "the panel '$title' shows nothing: $query: $(ask "${query//\$__rate_interval/20s}")"
done < <(jq -r '.panels[] | .title as $title | .targets[] | [$title, .expr] | @tsv' "$from/lockd-dashboard.json")
echo "$(jq '.panels | length' "$from/lockd-dashboard.json") panels have something to show"

for i in 1 2 3; do
	expect_exit 0 "$lockctl" health --can-stop $i --wait $patience
	node_kill $i TERM
	start $i
done
expect_exit 0 "$lockctl" health --wait $patience
# The counter that includes leadership transfers exceeds the threshold of LockdLeaderUnsteady.
eventually shows_something 'increase(lockd_raft_leader_changes_total[15m]) > 4' || fail "void: few leader changes"
sleep 2 # two evaluations of the rules
[ -z "$(ask 'max_over_time(ALERTS{alertstate="firing"}[15m])')" ] || fail "alarmed without need: $(ask ALERTS)"
echo ok

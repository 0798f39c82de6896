#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# monitoring.sh BUILD SOURCE: checks the alert rules and the dashboard in examples/monitoring with a Prometheus server
# that scrapes three nodes. The rules load and fire when they should, every panel has data, and no alert fires for a
# healthy cluster.
. "$(dirname "$0")/../harness/test.bash"
command -v prometheus >/dev/null || { echo "skipped: prometheus is missing"; exit 77; }
from=$2/examples/monitoring
cluster_begin "$1" 3
lockctl=$bin/cli/lockctl
free_ports 1
web=127.0.0.1:${ports[-1]}

cp "$from/lockd-alerts.yml" "$(dirname "$0")/alerts.yml" "$folder"
(cd "$folder" && promtool check rules lockd-alerts.yml && promtool test rules alerts.yml) >"$folder/out" 2>&1 || fail "promtool: $(cat "$folder/out")"

targets=''
for i in 1 2 3; do
	node_start $i --listen-metrics 127.0.0.1:0
	eventually 5 grep -q 'listening metrics=' "$folder/node$i.log" || fail "node $i serves no metrics"
	targets+="${targets:+, }$(grep -o 'listening metrics=.*' "$folder/node$i.log" | cut -d= -f2)"
done
cluster_wait_leader 20 >/dev/null || fail "no leader"
cat >"$folder/prometheus.yml" <<end
global: {scrape_interval: 1s, evaluation_interval: 1s}
rule_files: [lockd-alerts.yml]
scrape_configs: [{job_name: lockd, static_configs: [{targets: [$targets]}]}]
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
	eventually 40 shows_something "${query//\$__rate_interval/20s}" || fail "the panel '$title' shows nothing: $query: $(ask "${query//\$__rate_interval/20s}")"
done < <(jq -r '.panels[] | .title as $title | .targets[] | [$title, .expr] | @tsv' "$from/lockd-dashboard.json")
echo "$(jq '.panels | length' "$from/lockd-dashboard.json") panels have something to show"
[ -z "$(ask 'ALERTS{alertstate="firing"}')" ] || fail "alarmed without need: $(ask ALERTS)"
echo ok

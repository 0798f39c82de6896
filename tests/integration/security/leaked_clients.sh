#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# One user leaks clients up to the limit of every node. Another user is still served, also through a socket and the
# proxy behind it, and the log and the metrics show the cause.
. "$(dirname "$0")/../harness/test.bash"
cluster_begin "$1" 3
ulimit -n 4096 || exit 77
free_ports 3
metrics_port=("" "${ports[@]: -3}")
names=("" yes no no)
node_under=(prlimit --nofile=768)
secured_write_files 127.0.0.{1,2,3}
for i in 1 2 3; do
	node_start $i --groups 3 --listen-local "$folder/socket$i" --listen-metrics "127.0.0.1:${metrics_port[i]}" \
		--metrics-principals "${names[i]}" || fail "node $i does not start"
done
secured_set_rules env
expect_exit 0 as_admin "$lockctl" rule set "user:$(id -un)" see,lock
expect_exit 0 "$lockctl" lock cooling --once-per 1h -- true

"$bin/tests/integration/leak-clients" 2>"$folder/leak" &
leak=$!
trap 'kill $leak; cluster_end' EXIT
within 300 test -s "$folder/leak" || fail "no client is refused"
expect_text "$folder/leak" 'refused: too many connections'
eventually grep -q 'resource=connections limit=384 who="user:app" largest="user:app"' "$folder"/node?.log ||
	fail "no log names the largest user"

expect_exit 0 as_admin "$lockctl" --timeout "$patience" session ls
for i in 1 2 3; do
	expect_exit 0 env "LOCKD_ENDPOINTS=$folder/socket$i" "$lockctl" --timeout "$patience" lock "job$i" -- true
done

has_metric() { curl -sf "http://127.0.0.1:${metrics_port[$1]}/metrics" | grep -E "$2"; }
label=$(sed -n 's/.*event=metric-label principal=\([0-9]*\) who="user:app"/\1/p' "$folder/node2.log")
eventually has_metric 1 '^lockd_principal_connections\{principal="user:app"\} 3..$' || fail "no series has the name"
eventually has_metric 2 "^lockd_principal_connections\{principal=\"$label\"\} 3..$" || fail "no series has the number"
has_metric 2 'user:' && fail "a name appears without metrics-principals"
eventually has_metric 2 '^lockd_cooldowns 1$' || fail "no gauge shows the cooldown"
eventually has_metric 2 '^lockd_loop_iteration_seconds_bucket\{le="0.025"\} [1-9]' || fail "no iteration is counted"

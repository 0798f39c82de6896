#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# page_screenshot.sh BUILD PICTURE: saves a screenshot of the status page after a failover, for the README.
. "$(dirname "$0")/web.bash"
cluster_begin "$(realpath "$1")" 3
for i in 1 2 3; do node_start $i || fail "node $i does not start"; done
cluster_wait_leader >/dev/null || fail "no leader"
"$bin/tests/web/web-workload" 100000 ordinary >"$folder/workload" 2>&1 &
web_start --act
within 120 grep -q ready "$folder/workload" || fail "the workload: $(cat "$folder/workload")"
python3 -B "$(dirname "$0")/page_screenshot.py" "$url" "$folder" "${node_pid[$(cluster_wait_leader)]}" "$2" ||
	fail "no screenshot"

#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# top_screenshot.sh BUILD PICTURE: saves a screenshot of lockctl top, for the README.
. "$(dirname "$0")/web.bash"
here=$(realpath "$(dirname "$0")")
cluster_begin "$(realpath "$1")" 3
for i in 1 2 3; do node_start $i || fail "node $i does not start"; done
cluster_wait_leader >/dev/null || fail "no leader"
PYTHONPATH=$here/../../sdk/python LD_LIBRARY_PATH=$bin/client-lib \
	python3 -B "$here/top_screenshot.py" "$bin/cli/lockctl" "$folder" "$2" || fail "no screenshot"

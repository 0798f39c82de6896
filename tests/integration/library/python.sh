#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# python.sh BUILD SOURCE [PYTHON]: runs the Python package's tests, and every example program in docs/PYTHON.md, against
# one node.
. "$(dirname "$0")/../harness/topology_setup.bash"
source=$2 python=${3:-python3}
setup_begin "$1" 1
node_start 1
cluster_wait_leader >/dev/null || fail "no leader"
eventually "$bin/cli/lockctl" rule set anybody all && "$bin/cli/lockctl" rule set anybody admin hidden/ || fail "no rules"
export LOCKD_NODE_PID=${node_pid[1]} LD_LIBRARY_PATH=$bin/client-lib PYTHONPATH=$source/sdk/python PYTHONDONTWRITEBYTECODE=1
export LOCKCTL=$bin/cli/lockctl

timeout -s ABRT 800 "$python" -X dev -m unittest discover -v -s "$source/tests/python" >"$folder/out" 2>&1 ||
	fail "$(sed -n '/^======/,$p' "$folder/out" | grep . || cat "$folder/out")" # the tracebacks, if the run has ended
grep -o 'skipped: .*' "$folder/out" || true
sed -nE "s/.* skipped '(.*)'$/skipped: \1/p" "$folder/out" | sort -u # unittest's own skips

awk -v out="$folder/shown" '/^```$/ {on = 0} on {print > (out n ".py")} /^```python$/ {on = 1; n++}' "$source/docs/PYTHON.md"
[ -s "$folder/shown1.py" ] || fail "docs/PYTHON.md shows no programs"
for program in "$folder"/shown*.py; do
	! grep -q prometheus_client "$program" || continue # tests/sdk/python/test_metrics.py runs it
	expect_exit 0 timeout $patience "$python" -W always "$program"
	[ ! -s "$folder/err" ] || fail "$(cat "$program" "$folder/err")"
done
start=$(grep -m 1 '^lockctl dev -- ' "$source/docs/PYTHON.md") || fail "docs/PYTHON.md does not begin with lockctl dev"
PATH=$bin/cli:$PATH expect_exit 0 timeout $patience bash -c "echo '\"$python\" \"$folder/shown1.py\"' | $start"
expect_text "$folder/out" 'with token [1-9]'
expect_exit 0 "$python" -m pydoc lockd.Client
expect_text "$folder/out" 'acquire_lease'
setup_verify

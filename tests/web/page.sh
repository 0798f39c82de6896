#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# page.sh BIN ROOT [LOCKS]: tests the web page in Chromium against a cluster under load: display, keyboard,
# clicks and the loss of the leader.
. "$(dirname "$0")/web.bash"
root=$2 locks=${3:-3000}
for program in chromium chromedriver; do
	command -v $program >/dev/null || { echo "$program is missing: scripts/packages.sh" >&2; exit 77; }
done
cluster_begin "$1" 3
for i in 1 2 3; do node_start $i || fail "node $i"; done
cluster_wait_leader >/dev/null || fail "no leader"
"$bin/tests/web/web-workload" "$locks" >"$folder/workload" 2>&1 &
"$bin/cli/lockctl" lock $'turned\xe2\x80\xaeback' --ttl 5m >/dev/null &
"$bin/cli/lockctl" lock "mail/<script>alert('lockd')</script>" --ttl 5m >/dev/null &
web_start --act
acting=$url acting_pid=$web_pid
echo 'visitor = maria 0123456789abcdef' >"$folder/visitors"
chmod 600 "$folder/visitors"
web_start --visitors "$folder/visitors"
closed=$url closed_pid=$web_pid
LOCKD_WEB_ANONYMOUS=local web_start --visitors "$folder/visitors"
within 120 grep -q ready "$folder/workload" || fail "the workload: $(cat "$folder/workload")"
pids=''
for i in 1 2 3; do pids+="${node_pid[$i]} "; done
python3 -B "$root/tests/web/page.py" "$acting" "$url" "$closed" "$folder" "$locks" "$pids" || fail "the page"
web_stop || fail "exit $? on SIGTERM"
for web_pid in "$acting_pid" "$closed_pid"; do web_stop || fail "exit $? on SIGTERM"; done
echo ok

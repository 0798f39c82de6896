#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# page_groups.sh BIN ROOT [PICTURES]: tests the web page in Chromium with three Raft groups, and then without a quorum.
# Saves screenshots in the directory PICTURES.
. "$(dirname "$0")/web.bash"
for program in chromium chromedriver; do
	command -v $program >/dev/null || { echo "skipped: $program is missing"; exit 77; }
done
cluster_begin "$1" 3
for i in 1 2 3; do node_start $i --groups 3 || fail "node $i"; done
eventually "$lockctl" health || fail "the cluster does not start"
prefix=customers/europe/invoices/2025/december/reconciliation/with-the-general-ledger/second-attempt/after-the-audit/part
$lockctl lock "$prefix"-{1..9} --label 'monthly close' --ttl 1m -- sleep 600 &
eventually "$lockctl" show "$prefix-9" || fail "the locks were not granted"
for i in 1 2 3 4; do $lockctl lock "$prefix-$i" --ttl 1m >/dev/null & done
# The page must not mistake the leader of group 1 for the leader of every group.
third=$($lockctl health --json | jq '.groups[2].leader')
eventually "$lockctl" cluster transfer $((third % 3 + 1)) || fail "no transfer"
web_start --act
LOCKCTL=$lockctl python3 -B "$2/tests/web/page_groups.py" "$url" "$folder" \
	"${node_pid[2]} ${node_pid[3]}" "${3:-$folder}" ||
	fail "the page"
web_stop || fail "exit $? on SIGTERM"
echo ok

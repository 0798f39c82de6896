#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# json.sh BUILD SOURCE: checks that the --json output of every verb matches docs/lockctl.schema.json and has no field
# that the schema omits.
. "$(dirname "$0")/../harness/test.bash"
python3 -c 'import jsonschema' 2>/dev/null || { echo "skipped: python3-jsonschema is missing"; exit 77; }
cluster_begin "$1" 4
endpoints_are 1 2 3
peers_are 1 2 3
for i in 1 2 3; do node_start $i; done
cluster_wait_leader >/dev/null || fail "no leader"
peers_are 1 2 3 4
node_start 4
eventually candidates_are 4 || fail "node 4 does not call"

# Create a held lock with a waiter, an election with a leader, a shared lock and a lock in cooldown.
$lockctl lock jobs/held --label 'a "quoted" label' >/dev/null &
eventually "$lockctl" show jobs/held || fail "nobody holds jobs/held"
$lockctl lock jobs/held >/dev/null &
$lockctl campaign service 10.0.0.1:80 >/dev/null &
$lockctl lock jobs/shared --shared >/dev/null &
$lockctl lock jobs/nightly --once-per 1h -- true || fail "jobs/nightly"
waits() { $lockctl show jobs/held --json | jq -e '.waiting == 1'; }
eventually waits || fail "nobody waits for jobs/held"
eventually "$lockctl" show service || fail "nobody leads"
eventually "$lockctl" show jobs/shared || fail "nobody shares"

$lockctl rule set anybody all --limit sessions=1000 || fail "rule set"

echo 'peer = 1 10.0.0.1:7601 10.0.0.1:7600' >"$folder/lockd.conf"
$lockctl cert nodes "$folder/lockd.conf" --dir "$folder/certs" >/dev/null || fail "cert nodes"

PYTHONDONTWRITEBYTECODE=1 python3 "$(dirname "$0")/json_schema.py" "$lockctl" "$2/docs/lockctl.schema.json" "$folder" ||
	fail "a document is not as the schema says"
echo ok

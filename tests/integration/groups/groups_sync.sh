#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# groups_sync.sh BUILD: sessions and access rules apply to all groups, including one that is temporarily unavailable.
# shellcheck source=tests/integration/harness/test.bash
. "$(dirname "$0")/../harness/test.bash"
cluster_begin "$1" 5
lockctl=$bin/cli/lockctl
for i in 1 2 3 4 5; do node_start "$i" --groups 2; done
eventually 30 "$lockctl" cluster copies 3 || fail "no cluster"
expect_exit 0 "$lockctl" cluster move one two pay/june --to 2
expect_exit 0 "$bin/tests/integration/sessions-across-groups"

# Nodes 2, 3 and 4 are the voters of group 2.
expect_exit 0 "$lockctl" rule set anybody all
node_kill 2
node_kill 3
expect_exit 0 "$lockctl" rule set anybody see pay/ --timeout 30s
grep -q 'event=sync-deferred.*group=2' "$folder"/node*.log || fail "the unavailable group is not logged"
node_start 2 --groups 2
expect_exit 77 "$lockctl" lock one pay/june --ttl 30s --timeout 30s -- true
expect_text "$folder/err" 'one of the requested locks: .*anybody'
expect_exit 70 "$lockctl" session end zz
expect_text "$folder/err" 'invalid session ID'
expect_exit 70 "$lockctl" watch --resume zz
expect_text "$folder/err" 'invalid cursor'
echo ok

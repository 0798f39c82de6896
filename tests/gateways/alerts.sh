#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# alerts.sh BUILD SOURCE: the alert rules for gateways fire when they should, and only then.
. "$(dirname "$0")/../integration/harness/test.bash"
command -v promtool >/dev/null || { echo "skipped: promtool is missing"; exit 77; }
cluster_begin "$1" 1
cp "$2/examples/monitoring/lockd-alerts.yml" "$(dirname "$0")/alerts.yml" "$folder"
(cd "$folder" && promtool test rules alerts.yml) >"$folder/out" 2>&1 || fail "promtool: $(cat "$folder/out")"
echo ok

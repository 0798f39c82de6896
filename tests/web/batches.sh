#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# batches.sh BUILD: tests the batch route of lockd-web.
. "$(dirname "$0")/web.bash"
setup_begin "$1" 3
for i in 1 2 3; do node_start $i || fail "node $i does not start"; done
eventually "$bin/cli/lockctl" lock first -- true || fail "the cluster does not serve"
free_ports 1
python3 -B "$(dirname "$0")/batches.py" "$bin" "$folder" "${ports[-1]}" || fail "$(tail -n 5 "$folder"/web*.log)"
setup_verify

#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# leases.sh BUILD: tests the lease routes through two instances of lockd-web.
. "$(dirname "$0")/web.bash"
setup_begin "$1" 3
for i in 1 2 3; do node_start $i || fail "node $i does not start"; done
eventually "$bin/cli/lockctl" lock first -- true || fail "the cluster does not serve"
python3 -B "$(dirname "$0")/leases.py" "$bin" "$folder" || fail "$(tail -n 5 "$folder"/web*.log)"
setup_verify

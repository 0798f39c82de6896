#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# limits.sh BUILD [TEST...]: runs limits.py.
. "$(dirname "$0")/../harness/test.bash"
cluster_begin "$1" 1
trap cluster_end EXIT
free_ports 6
python3 -B "$(dirname "$0")/limits.py" "$bin" "$folder" "${ports[*]: -6}" "${@:2}" || fail "see above"

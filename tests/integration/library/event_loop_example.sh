#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# event_loop_example.sh BUILD [TEST...]: runs event_loop_example.py.
. "$(dirname "$0")/../harness/test.bash"
cluster_begin "$(realpath "$1")" 3
python3 -B "$(dirname "$0")/event_loop_example.py" "$bin" "$folder" "${ports[*]}" "${@:2}" || fail "see above"

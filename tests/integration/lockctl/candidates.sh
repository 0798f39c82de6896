#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# candidates.sh BUILD SUITE [TEST...]: runs SUITE.py, which uses candidates.py, with a directory and free ports.
. "$(dirname "$0")/../harness/test.bash"
cluster_begin "$(realpath "$1")" 2
python3 -B "$(dirname "$0")/$2.py" "$bin" "$folder" "${ports[*]}" "${@:3}" || fail "$2.py"
echo ok

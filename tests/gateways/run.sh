#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# run.sh BUILD NAME [TEST...]: runs the tests in NAME.py, or only the given ones. See fixture.py.
. "$(dirname "$0")/../integration/harness/test.bash"
cluster_begin "$(realpath "${1:?usage: run.sh BUILD NAME [TEST...]}")" 6
# The job is in the background so that the exit trap can end it, together with its servers.
setsid python3 -B "$(dirname "$0")/$2.py" "$bin" "$folder" "${ports[*]}" "${@:3}" &
suite=$!
trap 'kill -KILL -- -$suite 2>/dev/null; cluster_end' EXIT
wait $suite || fail "$2.py"

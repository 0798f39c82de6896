#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# kinds.sh BUILD [--languages LIST] [SCENARIO...]: runs kinds.py with the servers and drivers of the conformance suite.
. "$(dirname "$0")/../integration/harness/test.bash"
cluster_begin "$(realpath "${1:?usage: kinds.sh BUILD [--languages LIST] [SCENARIO...]}")" 5
shift
[ $# -gt 0 ] || set -- --languages go,java,node,python-http,asyncio-http package_kinds
# The job is in the background so that the exit trap can end it, together with its servers and drivers.
PYTHONPATH=$(dirname "$0")/../conformance setsid python3 -B "$(dirname "$0")/kinds.py" "$bin" "$folder" "${ports[*]}" \
	"$@" &
suite=$!
trap 'kill -KILL -- -$suite 2>/dev/null; cluster_end' EXIT
wait $suite || fail "the scenarios of kinds.py"

#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# run.sh BUILD [--languages LIST] [--open] [SCENARIO...]: runs the conformance suite. See README.md.
. "$(dirname "$0")/../integration/harness/test.bash"
cluster_begin "$(realpath "${1:?usage: run.sh BUILD [--languages LIST] [--open] [SCENARIO...]}")" 5
shift
# The job is in the background so that the exit trap can end it, together with its servers and drivers.
setsid python3 -B "$(dirname "$0")/main.py" "$bin" "$folder" "${ports[*]}" "$@" &
suite=$!
trap 'kill -KILL -- -$suite 2>/dev/null; cluster_end' EXIT
wait $suite || fail "the conformance suite"

#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# python_http.sh BUILD [PYTHON [ARGUMENT...]]: runs the tests in python/, which need no C library in the interpreter.
# The arguments are those of unittest, such as `-k fork`.
. "$(dirname "$0")/../integration/harness/test.bash"
cluster_begin "$(realpath "${1:?usage: python_http.sh BUILD [PYTHON [ARGUMENT...]]}")" 2
tests=$(realpath "$(dirname "$0")/..")
export PYTHONPATH=$tests/../sdk/python:$tests/conformance PYTHONDONTWRITEBYTECODE=1
# The job is in the background so that the exit trap can end it, together with its servers.
TEST_BUILD=$bin TEST_DIRECTORY=$folder TEST_PORTS=${ports[*]} setsid timeout -s ABRT 800 \
	"${2:-python3}" -X dev -m unittest discover -s "$tests/sdk/python" "${@:3}" &
suite=$!
trap 'kill -KILL -- -$suite 2>/dev/null; cluster_end' EXIT
wait $suite || fail "the tests of Python over HTTP"

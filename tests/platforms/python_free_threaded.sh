#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# python_free_threaded.sh BUILD: runs the tests of the Python package on a CPython without the GIL. BUILD is a finished
# build without sanitizers.
#   FREE_THREADED_PYTHON   the interpreter; by default, an installed one, or micromamba installs that of conda-forge
set -euo pipefail
build=$(realpath "${1:?usage: python_free_threaded.sh BUILD}") source=$(realpath "$(dirname "$0")/../..")
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
skip() {
	echo "skipped: $*"
	exit 77
}
is_free_threaded() { "$1" -c 'import sys; sys.exit(sys._is_gil_enabled())' 2>/dev/null; }

unset PYTHON_GIL
python=${FREE_THREADED_PYTHON:-}
for candidate in python3.15t python3.14t python3.13t; do
	if [ -z "$python" ] && is_free_threaded $candidate; then python=$candidate; fi
done
if [ -z "$python" ]; then
	command -v micromamba >/dev/null || skip "needs a free-threaded CPython in FREE_THREADED_PYTHON, or micromamba"
	micromamba create -q -y -p "$work/conda" -c conda-forge python-freethreading >"$work/log" 2>&1 ||
		skip "micromamba cannot install python-freethreading: $(tail -n 1 "$work/log")"
	python=$work/conda/bin/python
fi
is_free_threaded "$python" || {
	echo "$0: $python is not a free-threaded CPython; correct FREE_THREADED_PYTHON" >&2
	exit 64
}
"$source/tests/integration/library/python.sh" "$build" "$source" "$python"
"$source/tests/sdk/python_http.sh" "$build" "$python"

#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# pure_wheel.sh BUILD SOURCE: checks which systems can build the Python package without a compiler, and runs the
# two calls of PYTHON.md from the pure wheel.
# shellcheck source=tests/integration/harness/test.bash
. "$(dirname "$0")/../harness/test.bash"
bin=$(realpath "${1:?usage: pure_wheel.sh BUILD SOURCE}") source=$(realpath "$2")
# shellcheck source=tests/integration/packaging/python.bash
. "$(dirname "$0")/python.bash"
folder=$(mktemp -d)
trap 'rm -rf "$folder"' EXIT
cd "$folder" || exit 1

copy_source tree
echo 0123456789abcdef >tree/cmake/commit.txt
version=$(cmake -P tree/cmake/BuildVersion.cmake)
build_sdist tree

without_programs='import os; os.environ["PATH"] = "/nonexistent"'
expect_exit 0 setup_on "$macos; $without_programs" tree build
expect_exit 0 setup_on "$musl; $without_programs" tree build
CC=false expect_exit 0 setup_on "$musl" tree build
expect_exit 1 setup_on "$without_programs" tree build
expect_text err 'cmake was not found'
CC=false expect_exit 1 setup_on pass tree build
expect_text err 'set LOCKD_PURE_WHEEL=1'

build_pure_wheel
expect_exit 0 venv/bin/pip install "dist/lockd-$version-py3-none-any.whl"
installed=$(echo venv/lib/*/site-packages)
expect_exit 0 diff -r --exclude={__pycache__,lib,version.txt} "$source/sdk/python/lockd" "$installed/lockd"
[ ! -e "$installed/lockd/lib" ] || fail "the pure wheel has a library"
expect_exit 1 grep '^Requires-Dist' "$installed"/lockd-*.dist-info/METADATA
expect_exit 0 venv/bin/python -c "import lockd; assert lockd.__version__ == '$version', lockd.__version__"

if venv/bin/python -c 'import ctypes; ctypes.CDLL("liblockd.so.0")' 2>/dev/null; then
	echo "skipped: the two calls, which would use the system's liblockd"
else
	run_two_calls venv/bin/python
fi
echo ok

# SPDX-License-Identifier: Apache-2.0
# Sourced by the tests that build the Python package. They set $source and $bin, work in $folder, and use no index.
# shellcheck disable=SC2034,SC2154 # The variables are shared with the caller.
wheels=/usr/share/python-wheels
if ! compgen -G "$wheels/setuptools-*" >/dev/null || ! compgen -G "$wheels/wheel-*" >/dev/null ||
	! /usr/bin/python3 -c 'import ensurepip, setuptools'; then
	echo "skipped: needs python3-venv, python3-setuptools, python3-setuptools-whl and python3-wheel-whl"
	exit 77
fi
unset LD_LIBRARY_PATH PYTHONPATH LOCKD_PURE_WHEEL PIP_FIND_LINKS
export PIP_CONFIG_FILE=/dev/null PIP_NO_INDEX=1 PIP_NO_CACHE_DIR=1 PIP_DISABLE_PIP_VERSION_CHECK=1

# copy_source TREE: setuptools writes into the tree that it builds.
copy_source() {
	mkdir "$1"
	tar -c -C "$source" --exclude=./build --exclude=./.git --exclude=./bench/out . | tar -x --no-same-owner -C "$1"
}

# build_sdist TREE: writes the source distribution to dist.
build_sdist() {
	expect_exit 0 env -C "$1" /usr/bin/python3 -c "from setuptools import build_meta; build_meta.build_sdist('$folder/dist')"
}

# build_pure_wheel: builds the source distribution's pure wheel into dist, with the virtual environment venv.
build_pure_wheel() {
	expect_exit 0 /usr/bin/python3 -m venv venv
	expect_exit 0 env PATH=/nonexistent LOCKD_PURE_WHEEL=1 venv/bin/pip wheel --find-links $wheels -w dist dist/*.tar.gz
}

# setup_on SYSTEM TREE ARGUMENT...: runs setup.py after Python code that imitates another system.
musl='platform.libc_ver = lambda: ("", "")' macos='sys.platform = "darwin"'
setup_on() {
	/usr/bin/env -C "$2" /usr/bin/python3 -c "import platform, runpy, setuptools.command.build_ext, sys
$1; runpy.run_path('setup.py')" "${@:3}"
}

# run_two_calls PYTHON...: runs the programs of that section of PYTHON.md. Their only setting is LOCKD_GATEWAYS.
run_two_calls() {
	local program
	awk '/^## / {section = $0} /^```$/ {on = 0} on {print > ("form" n ".py")}
		/^```python$/ && section == "## The two calls" {on = 1; n++}' "$source/docs/PYTHON.md"
	grep -q lockd.aio form*.py || fail "PYTHON.md has no example for asyncio"
	for program in form*.py; do
		expect_exit 0 timeout "$patience" "$bin/cli/lockctl" dev -- bash -c \
			'url=$LOCKD_GATEWAYS; unset "${!LOCKD_@}"; LOCKD_GATEWAYS=$url "$@" 2>warnings || ! cat warnings' - \
			"$@" -W always "$program"
		expect_text out 'with token [1-9]'
		# On a busy machine, the client can report a slow response.
		! grep -v "no response in time" warnings || fail "$(cat "$program" warnings)"
	done
}

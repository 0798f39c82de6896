#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# pip.sh BUILD SOURCE: installs the Python package into clean virtual environments, from a Git URL and from a wheel that
# is built from the source distribution. Each installation takes a lock without and with TLS. No index is used.
# shellcheck source=tests/integration/harness/tls_node.bash
. "$(dirname "$0")/../harness/tls_node.bash"
source=$(realpath "$2") wheels=/usr/share/python-wheels
if ! compgen -G "$wheels/setuptools-*" >/dev/null || ! compgen -G "$wheels/wheel-*" >/dev/null ||
	! /usr/bin/python3 -c 'import ensurepip, setuptools'; then
	echo "skipped: needs python3-venv, python3-setuptools, python3-setuptools-whl and python3-wheel-whl"
	exit 77
fi
cluster_begin "$(realpath "$1")" 1
cd "$folder" || exit 1
unset LD_LIBRARY_PATH PYTHONPATH
export PIP_CONFIG_FILE=/dev/null PIP_NO_INDEX=1 PIP_NO_CACHE_DIR=1 PIP_DISABLE_PIP_VERSION_CHECK=1
export GIT_CONFIG_GLOBAL=/dev/null GIT_{AUTHOR,COMMITTER}_NAME=test GIT_{AUTHOR,COMMITTER}_EMAIL=test@example.org

# Create a repository from the working tree, so that uncommitted changes are tested too.
mkdir repository
tar -c -C "$source" --exclude=./build --exclude=./.git --exclude=./bench/out . | tar -x --no-same-owner -C repository
(cd repository && git init -q && git add . && git commit -q -m test) || fail "cannot create a repository"
version=$(cmake -P repository/cmake/BuildVersion.cmake)

# Debian's setuptools works only with Debian's Python. The wheel is for any Python.
expect_exit 0 /usr/bin/python3 -m venv git
expect_exit 0 python3 -m venv wheel
expect_exit 0 git/bin/pip install --find-links $wheels "git+file://$folder/repository"

# Missing build dependencies are reported with the remedy.
expect_exit 1 env PATH=/nonexistent git/bin/pip wheel --find-links $wheels ./repository
expect_text err 'cmake was not found'
expect_text err 'Install a wheel of a release, or the packages'
expect_exit 1 env PKG_CONFIG_LIBDIR=/nonexistent git/bin/pip wheel --find-links $wheels ./repository
expect_text err 'Install a wheel of a release, or the packages'

# Other systems get advice. refused_on PYTHON ADVICE: the Python code makes setup.py see such a system.
refused_on() {
	expect_exit 1 env -C repository PKG_CONFIG_LIBDIR=/nonexistent /usr/bin/python3 -c \
		"import platform, runpy, setuptools.command.sdist, setuptools.command.build_ext, sys, wheel.bdist_wheel
$1; runpy.run_path('setup.py')" build_ext
	expect_text err "$2"
	expect_text err 'redis-py .* through lockd-redis'
	! grep Traceback err || fail "setup.py has crashed"
}
refused_on 'sys.platform = "darwin"' 'runs only on Linux'
refused_on 'sys.platform = "win32"' 'WSL 2'
refused_on 'platform.libc_ver = lambda: ("", "")' 'which Alpine lacks'

expect_exit 0 env -C repository /usr/bin/python3 -c \
	"from setuptools import build_meta; build_meta.build_sdist('$folder/dist')"
rm -rf repository
expect_exit 0 git/bin/pip wheel --find-links $wheels --wheel-dir dist dist/*.tar.gz
# Installing the wheel needs no compiler.
expect_exit 0 env PATH=/nonexistent wheel/bin/pip install "dist/lockd-$version-py3-none-linux_$(uname -m).whl"

cat >lock.py <<'END'
import importlib.metadata, os, sys
import lockd

assert importlib.metadata.version("lockd") == sys.argv[1], importlib.metadata.version("lockd")
assert lockd.__version__ == sys.argv[1], lockd.__version__
with lockd.Client() as client, client.session() as session, session.acquire("pip") as lock:
    assert lock.token > 0
with open("/proc/self/maps") as maps:
    files = {line.split(maxsplit=5)[-1].strip() for line in maps}
names = ["liblockd.so.0"] + ["liblockd-tls.so.0"] * ("LOCKD_TLS_CA" in os.environ)
directory = os.path.realpath(os.path.dirname(lockd.__file__))
assert directory.startswith(os.path.realpath(sys.prefix)), directory
assert {file for file in files if "liblockd" in file} == {f"{directory}/lib/{name}" for name in names}, files
assert not any(name in file for name in ("libprotobuf-c.", "libxxhash.", "libmd.") for file in files), files
END
take_locks() {
	for method in git wheel; do
		expect_exit 0 timeout $patience "$method/bin/python" lock.py "$version"
	done
}
node_start 1
cluster_wait_leader >/dev/null || fail "no leader"
take_locks
require_tls
take_locks
echo ok

#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# pip.sh BUILD SOURCE: installs the Python package into clean virtual environments, from a Git URL and from a wheel that
# is built from the source distribution. Each installation takes a lock without and with TLS. No index is used.
# shellcheck source=tests/integration/harness/tls_node.bash
. "$(dirname "$0")/../harness/tls_node.bash"
source=$(realpath "$2")
# shellcheck source=tests/integration/packaging/python.bash
. "$(dirname "$0")/python.bash"
cluster_begin "$(realpath "$1")" 1
cd "$folder" || exit 1
export GIT_CONFIG_GLOBAL=/dev/null GIT_{AUTHOR,COMMITTER}_NAME=test GIT_{AUTHOR,COMMITTER}_EMAIL=test@example.org

# Create a repository from the working tree, so that uncommitted changes are tested too.
copy_source repository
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

# With musl, the library is compiled if its build dependencies are installed. pure_wheel.sh tests the other cases.
expect_exit 0 setup_on "$musl" repository build --build-lib "$folder/musl"
[ -e musl/lockd/lib/liblockd.so.0 ] || fail "the library was not compiled for musl"
expect_exit 0 env LOCKD_PURE_WHEEL=1 git/bin/pip wheel --find-links $wheels "git+file://$folder/repository"
[ -e "lockd-$version-py3-none-any.whl" ] || fail "the Git URL does not give the pure wheel"

build_sdist repository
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

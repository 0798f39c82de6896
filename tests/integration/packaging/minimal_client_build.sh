#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# minimal_client_build.sh BUILD SOURCE SUITE: the toolchain and the packages that lockd(3) lists are enough to
# build the client with FetchContent and with pip on a minimal Debian SUITE. Without the toolchain, both clients then
# take a lock over TLS.
# shellcheck source=tests/integration/harness/tls_node.bash
. "$(dirname "$0")/../harness/tls_node.bash"
# shellcheck source=tests/integration/harness/micromamba.bash
. "$(dirname "$0")/../harness/micromamba.bash"
source=$(realpath "$2") suite=$3
if [ "$(id -u)" -ne 0 ] || ! hash debootstrap micromamba; then
	echo "skipped: needs root, debootstrap and micromamba"
	exit 77
fi
cluster_begin "$(realpath "$1")" 1
root=$folder/root
packages=$(sed -n '/^sudo apt install git /,/^```/p' "$source/docs/man/lockd.3.scd" | tr -d '\\`\n' | cut -d ' ' -f 4-)
[ -n "$packages" ] || fail "docs/man/lockd.3.scd lists no packages"

# inside COMMANDS: runs them in the Debian root, with /proc mounted temporarily because the dynamic loader needs it for
# $ORIGIN.
inside() {
	expect_exit 0 unshare --mount --pid --fork --kill-child --root "$root" --mount-proc \
		env -i PATH=/toolchain/bin:/usr/sbin:/usr/bin:/sbin:/bin HOME=/root DEBIAN_FRONTEND=noninteractive \
		LOCKD_ENDPOINTS="$endpoints" LOCKD_TLS_CA=/ann/ca.crt LOCKD_TLS_CERT=/ann/user.crt LOCKD_TLS_KEY=/ann/user.key \
		sh -ec "$1"
}
expect_exit 0 unshare --mount debootstrap --variant=minbase "$suite" "$root"
inside "apt-get install -q -y --no-install-recommends $packages"

mkdir "$root/lockd" "$root/project"
tar -c -C "$source" --exclude=./build --exclude=./.git --exclude=./bench/out . | tar -x --no-same-owner -C "$root/lockd"
expect_exit 0 copy_micromamba "$root"
inside '/lockd/scripts/toolchain.sh /toolchain'
cat >"$root/project/CMakeLists.txt" <<'END'
cmake_minimum_required(VERSION 4.4)
project(lock LANGUAGES C)
include(FetchContent)
FetchContent_Declare(lockd GIT_REPOSITORY file:///lockd GIT_TAG main)
FetchContent_MakeAvailable(lockd)
add_executable(lock lock.c)
target_link_libraries(lock PRIVATE lockd::lockd)
END
cp "$source/examples/lock.c" "$root/project"
inside 'cd /lockd; git init -q -b main; git add .; git -c user.name=test -c user.email=test@example.org commit -q -m test
	cmake -S /project -B /project/build; cmake --build /project/build --parallel 2'
inside 'apt-get install -q -y --no-install-recommends python3-venv python3-setuptools-whl python3-wheel-whl
	python3 -m venv /venv
	/venv/bin/pip install --no-index --find-links /usr/share/python-wheels git+file:///lockd
	rm -r /lockd /toolchain'

node_start 1
require_tls
cp -RL "$folder/certs/users/ann" "$root/ann"
inside /project/build/lock
inside '/venv/bin/python -c "import lockd
with lockd.Client() as client, client.session() as session, session.acquire(\"pip\"): pass"'
echo ok

#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Installs what building, running and testing lockd needs on Debian 12. Does nothing when all of it is there.
#   scripts/packages.sh [build|search]     build: only what building and the demo need; search: also what scripts/search.sh needs
set -euo pipefail

packages=(
	cmake ninja-build gcc g++ libc6-dev pkg-config
	libnng-dev libsqlite3-dev libprotobuf-c-dev protobuf-c-compiler libxxhash-dev libbsd-dev libmd-dev uthash-dev
	libsmartcols-dev libncurses-dev libjansson-dev libmicrohttpd-dev libsystemd-dev libssl-dev libcmocka-dev scdoc jq ccache procps util-linux
)
case ${1:-} in
'' | search) packages+=(git patch man-db iproute2 strace e2fsprogs valgrind python3 xz-utils sqlite3 openssl clang-format clang-tidy)
	packages+=(systemd-container mypy shellcheck flake8 eslint nodejs)
	packages+=(libinih1) # of the programs of the first release, which are tested against this one
	packages+=(libjemalloc2 libtcmalloc-minimal4)
	packages+=(clang libclang-rt-14-dev)
	packages+=(bash-completion zsh fish tmux prometheus haproxy)
	packages+=(curl python3-jsonschema python3-gevent python3-eventlet chromium chromium-driver) ;;
build) ;;
*) echo "usage: scripts/packages.sh [build|search]" >&2; exit 64 ;;
esac
[ "${1:-}" != search ] || packages+=(debhelper debootstrap dh-python lintian)

missing=()
for package in "${packages[@]}"; do
	[ "$(dpkg-query -W -f '${db:Status-Status}' "$package" 2>/dev/null)" = installed ] || missing+=("$package")
done
[ ${#missing[@]} -gt 0 ] || exit 0

if [ "$(id -u)" -eq 0 ]; then
	as_root=()
elif command -v sudo >/dev/null; then
	as_root=(sudo)
else
	echo "$0: these packages are missing, and installing them needs root or sudo: ${missing[*]}" >&2
	exit 77
fi
echo "installing: ${missing[*]}"
"${as_root[@]}" apt-get update -qq || {
	echo "$0: apt-get update failed; it needs root (or sudo) and a reachable Debian mirror" >&2
	exit 77
}
"${as_root[@]}" env DEBIAN_FRONTEND=noninteractive apt-get install -y -qq --no-install-recommends "${missing[@]}" >/dev/null || {
	echo "$0: apt-get install failed for: ${missing[*]}" >&2
	exit 77
}

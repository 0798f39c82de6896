#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Installs what building, running and testing lockd needs on Debian. On other systems, lists what is missing.
# The compiler, CMake and Node.js must be present, because Debian's are too old; see scripts/toolchain.sh.
# Each set includes the previous ones:
#   scripts/packages.sh build    for building and the demo
#   scripts/packages.sh quick    for scripts/test.sh
#   scripts/packages.sh [all]    for scripts/test.sh --all
#   scripts/packages.sh variants for the tests of the search tier
#   scripts/packages.sh search   for scripts/search.sh
# The sets `services` and `coverage` add to `quick` only what `scripts/search.sh services` and scripts/coverage.sh need.
# The set `site` adds to `build` what scripts/site.sh needs.
set -euo pipefail

packages=(
	ninja-build make binutils libc6-dev pkg-config
	libnng-dev libsqlite3-dev libprotobuf-c-dev protobuf-c-compiler protobuf-compiler libxxhash-dev libbsd-dev libmd-dev uthash-dev
	libsmartcols-dev libncurses-dev libjansson-dev libcjose-dev libcurl4-gnutls-dev libmicrohttpd-dev liblua5.1-0-dev
	libsystemd-dev libssl-dev libcmocka-dev scdoc jq ccache procps util-linux
)
site=(mkdocs-material python3-markdown-it python3-pygments python3-yaml mandoc golang-go default-jdk-headless)
case ${1:-} in
'' | all | variants | search)
	packages+=("${site[@]}" golang-etcd-server-dev)
	packages+=(git patch man-db iproute2 nftables strace e2fsprogs valgrind sqlite3 openssl clang-format-22 clang-tidy-22)
	packages+=(openssh-client openssh-server)
	packages+=(systemd-container mypy shellcheck flake8)
	packages+=(golang-github-go-co-op-gocron-dev go-staticcheck)
	packages+=(golang-github-prometheus-client-golang-dev)
	packages+=(libinih1) # of the programs of the first release, which are tested against this one
	packages+=(libjemalloc2 libtcmalloc-minimal4)
	packages+=(clang-22 libclang-rt-22-dev spin)
	packages+=(bash-completion zsh fish tmux prometheus haproxy nginx redis-server cron supervisor iputils-arping)
	packages+=(checkstyle maven libmaven-{compiler,install,jar,resources}-plugin-java)
	packages+=(libsurefire-java)
	packages+=(libdropwizard-metrics-java python3-prometheus-client)
	packages+=(python3-venv python3-setuptools python3-setuptools-whl python3-wheel-whl)
	packages+=(python3-redis python3-tooz python3-fixtures python3-testtools)
	packages+=(php-cli php-illuminate-cache php-illuminate-redis php-predis php-redis)
	packages+=(python3-gevent python3-eventlet chromium chromium-driver libnss3-tools) ;&
quick | services | coverage) packages+=(python3 python3-jsonschema curl xz-utils) ;;
site) packages+=("${site[@]}") ;;
build) ;;
*) echo "usage: scripts/packages.sh [build|quick|all|variants|search|services|coverage|site]" >&2; exit 64 ;;
esac
npm_directories=(tests/redis/clients/npm tests/sdk/npm tests/containers/npm)
if [[ ${1:-} =~ ^(variants|search)$ ]]; then
	packages+=(etcd-server etcd-client python3-etcd3 gnuplot-nox)
	npm_directories+=(bench/load/forms/npm)
fi
[ "${1:-}" != search ] || packages+=(podman runc netavark aardvark-dns containerd containernetworking-plugins)
[ "${1:-}" != search ] || packages+=(iptables conntrack dnsmasq-base)
[ "${1:-}" != search ] || packages+=(busybox-static debhelper debootstrap dh-python faketime lintian musl-tools)
[ "${1:-} $(uname -m)" != 'search x86_64' ] || packages+=({gcc,g++}-aarch64-linux-gnu qemu-user wine wine64)
[ "${1:-}" != coverage ] || packages+=(gcovr)
[ "${1:-}" != services ] || packages+=(celery python3-redis redis-server postgresql keepalived ctdb supervisor)
[ "${1:-}" != services ] || packages+=(iproute2 iputils-arping)

# shellcheck source=scripts/apt.bash
. "$(dirname "$0")/apt.bash"
install_packages "${packages[@]}"

# require_version NAME MINIMUM COMMAND...: the first version number that the command prints must reach the minimum.
require_version() {
	local found
	found=$("${@:3}" 2>/dev/null | grep -m 1 -oE '[0-9]+(\.[0-9]+)+') || true
	printf '%s\n' "$2" "${found:-0}" | sort -C -V || {
		echo "$0: lockd needs $1 $2 or later, but PATH has ${found:-none}; scripts/toolchain.sh can install it" >&2
		exit 77
	}
}
[ -n "${CC:-}" ] || require_version GCC 16 cc -dumpfullversion # CMake checks another compiler.
require_version CMake 4.4 cmake --version
if [[ ${1:-all} =~ ^(all|variants|search)$ ]]; then
	require_version Node.js 26 node --version
	for directory in "${npm_directories[@]}"; do
		"$(dirname "$0")/../$directory/install.sh" || {
			echo "$0: npm cannot install the packages of $directory; it needs a reachable registry" >&2
			exit 77
		}
	done
fi

# jq 1.6 takes ten times as long to start as Debian 13's version, which is most of the CPU time of many shell tests.
fast_jq=$(realpath -m "$(dirname "$0")/../build/jq")
if [[ ${1:-all} =~ ^(all|variants|search)$ && ! -e $fast_jq/bin/jq && $(jq --version) == jq-1.6 ]] &&
	command -v micromamba >/dev/null; then
	timeout 300 micromamba create -q -y -p "$fast_jq" --override-channels -c conda-forge jq=1.7.1 >/dev/null || {
		rm -rf "$fast_jq"
		echo "$0: cannot install jq from conda-forge; the tests will use the system's slower jq" >&2
	}
fi

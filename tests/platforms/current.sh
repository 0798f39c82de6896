#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# current.sh clang|libraries|runtimes [CTEST_ARGUMENT...]: tests with the newest versions that conda-forge and npm have,
# and prints them. Everything is installed and built in build/current. The arguments replace the selection of tests.
#   clang        builds every target with warnings as errors, and runs the quick tier
#   libraries    builds with the newest libraries, and runs the quick tier and the tests of TLS and the gateways
#   runtimes     runs the tests of the packages, the conformance suite and the Redis clients; then Java's on virtual threads
set -euo pipefail
cd "$(dirname "$0")/../.."
usage='usage: current.sh clang|libraries|runtimes [CTEST_ARGUMENT...]'
subject=${1:-}
[[ $subject =~ ^(clang|libraries|runtimes)$ ]] || { echo "$usage" >&2; exit 64; }
shift
command -v micromamba >/dev/null && [ "$(uname -m)" = x86_64 ] || { echo "skipped: needs micromamba on x86-64"; exit 77; }
. scripts/ctest.bash
work=$PWD/build/current/$subject
tools=$work/conda triplet=$(gcc -print-multiarch)
rm -rf "$work"
mkdir -p "$work"

quietly() { "$@" >"$work/log" 2>&1 || { grep -v '^\[' "$work/log"; exit 1; }; }
install_tools() { quietly micromamba create -q -y -p "$tools" --override-channels -c conda-forge "$@"; }

# build_all CMAKE_OPTION...
build_all() {
	quietly cmake --preset dev -B "$work/build" "$@"
	quietly cmake --build "$work/build" --target all tests -- -k 0
}
run_tests() { run_ctest "current/$subject/build" -j "$(nproc)" "$@" </dev/null; }

# wrap NAME COMPILER OPTION...: the options make conda-forge's compiler use this system's headers, libraries and linker.
wrap() {
	printf '#!/bin/sh\n# %s\nexec %s "$@"\n' "$("$2" --version | sed -n 1p)" "$(printf '%q ' "${@:2}")" >"$work/$1"
	chmod +x "$work/$1"
}

install_libraries() {
	local libraries=(openssl gnutls libmicrohttpd libcurl nng libsqlite protobuf-c jansson xxhash libmd ncurses cmocka)
	install_tools "${libraries[@]}"
	micromamba list -p "$tools" | awk -v names=" ${libraries[*]} " 'NF && index(names, " " $1 " ") {print $1, $2}'
	export CMAKE_PREFIX_PATH=$tools PKG_CONFIG_PATH=$tools/lib/pkgconfig
	export LDFLAGS="-Wl,-rpath,$tools/lib"
}

# Only the runtimes enter PATH, and not the programs of their dependencies, such as openssl.
install_runtimes() {
	install_tools go-nocgo openjdk python redis-py
	mkdir "$work/bin" "$work/npm"
	ln -s -t "$work/bin" "$tools"/bin/{go,gofmt,java,javac,javadoc,jar,python3}
	export PATH=$work/bin:$PATH JAVA_HOME=$tools/lib/jvm
	export CC=gcc CXX=g++ CGO_ENABLED=1 GOTOOLCHAIN=local # Go's race detector needs a C compiler
	export LOCKD_TEST_REDIS_PYTHON=$tools/bin/python3 LOCKD_TEST_REDIS_NODE_PATH=$work/npm/node_modules
	cp tests/redis/clients/npm/package.json "$work/npm"
	quietly npm install --prefix "$work/npm" --ignore-scripts --no-audit --legacy-peer-deps {redis,ioredis}@latest

	go version
	java --version | sed -n 1p
	python3 -c 'import platform, redis; print("Python", platform.python_version(), "with redis-py", redis.__version__)'
	jq -r '"\(.name) \(.version)"' "$work"/npm/node_modules/{redis,ioredis}/package.json
}

case $subject in
clang)
	install_tools clang clangxx
	options=(--no-default-config "--target=$triplet" --sysroot=/ --gcc-toolchain=/usr -B/usr/bin)
	wrap cc "$tools/bin/clang" "${options[@]}"
	wrap c++ "$tools/bin/clang++" "${options[@]}"
	"$work/cc" --version | sed -n 1p
	CCACHE_COMPILERCHECK=content build_all -DLOCKD_WERROR=ON -DCMAKE_LIBRARY_ARCHITECTURE="$triplet" \
		-DCMAKE_C_COMPILER="$work/cc" -DCMAKE_CXX_COMPILER="$work/c++"
	[ $# -gt 0 ] || set -- -L quick
	run_tests "$@"
	;;
libraries)
	install_libraries
	build_all -DLOCKD_WERROR=ON
	if [ $# -gt 0 ]; then
		run_tests "$@"
		exit
	fi
	tls='tls|cert|process_rules|lockctl_setup|setup_merge|redis\.security'
	gateways='^gateways\.|^web\.(http_manual|authentication|reload|overload|leases|batches|stream|unpolled)'
	failed=0
	run_tests -L quick || failed=1
	run_tests -L full -R "$tls|$gateways" || failed=1
	exit $failed
	;;
runtimes)
	install_runtimes
	build_all
	if [ $# -gt 0 ]; then
		run_tests "$@"
		exit
	fi
	failed=0
	run_tests -R '^(sdk|conformance|redis\.clients)\.|python|docs\.redis|election_examples' || failed=1
	export LOCKD_TEST_VIRTUAL_THREADS=1
	run_tests -R '^sdk\.java_(unit|gateway)$' || failed=1
	tests/conformance/run.sh "$work/build" --languages java || failed=1
	tests/sdk/kinds.sh "$work/build" --languages java package_kinds || failed=1
	exit $failed
	;;
esac

#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# leases_programs.sh BUILD RELEASE: programs that were compiled with the release work with the present nodes, using
# either their own library or the present one. The present programs work with the nodes of the release.
. "$(dirname "$0")/leases.bash"
cluster_begin "$1" 1
release=$2
archive=$(dirname "$0")/$release.tar.xz unpack old

# check NODE_BUILD CLIENT_BUILD PROGRAM_DIRECTORY LIBRARY_BUILD: runs lockctl and the programs against a new cluster.
check() {
	local program client=(env "LD_LIBRARY_PATH=$4/client-lib")
	"${client[@]}" ldd "$2/cli/lockctl" "$3/lock_modes" | grep -cF "$4/client-lib/liblockd.so.0" | grep -qx 2 ||
		fail "the programs do not load the library in $4"
	bin=$1 node_start 1 --groups 3
	eventually "${client[@]}" "$2/cli/lockctl" lease acquire job --ttl 1h --request-id job || fail "no lease"
	expect_exit 0 "${client[@]}" "$2/cli/lockctl" lease run job "$(token_of job)" -- true
	expect_exit 0 "${client[@]}" "$2/cli/lockctl" lease release job --request-id job
	expect_exit 0 "${client[@]}" "$2/cli/lockctl" lock job --once-per 1h --try -- true
	in_cooldown job || fail "the cooldown does not start"
	for program in "${library_programs[@]}"; do
		expect_exit 0 "${client[@]}" "$3/${program#*/}" "${node_pid[1]}" # Some of them freeze the node.
	done
	node_kill 1
	rm -r "$folder/node1"
}

check "$bin" "$old" "$old" "$old"
check "$old" "$bin" "$bin/tests/integration" "$bin"
# A program built without a sanitizer cannot load a library built with one.
if grep -q '^LOCKD_SANITIZE:STRING=.' "$bin/CMakeCache.txt"; then
	echo "skipped: old programs with a library that is built with a sanitizer"
else
	check "$bin" "$old" "$old" "$bin"
fi

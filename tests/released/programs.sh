#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Checks that programs built with the first release work with current nodes, using either their own or the current
# library, and that current programs work with old nodes.
. "$(dirname "$0")/released.bash"
cluster_begin "$1" 3
unpack ./old
present=$bin

# serve WHAT COMMAND…: the command must succeed within a minute. Prints its last line of output.
serve() {
	local what=$1
	shift
	timeout $patience "$@" >"$folder/out" 2>&1 || fail "$what: status $?: $(cat "$folder/out")"
	echo "$what: $(tail -n 1 "$folder/out")"
}
# lockctl_works WHAT COMMAND…: checks the first release's lockctl flags, and the JSON fields that scripts read.
lockctl_works() {
	local what=$1
	shift
	serve "$what lock" "$@" lock scripts/job --ttl 10s --wait $patience --label job -- sh -c '[ "$LOCKD_TOKEN" -gt 0 ] && [ "$LOCKD_LOCK" = scripts/job ]'
	serve "$what campaign" "$@" campaign scripts/leader value --try -E 3 -- "$@" leader scripts/leader
	serve "$what status" "$@" status
	serve "$what members" "$@" cluster members
	"$@" status --json | jq -e '[.nodes[] | select(.status == "OK" and .applied > 0 and .term > 0 and .version)] | length == 3' >/dev/null ||
		fail "$what status --json: $("$@" status --json)"
}
start_all() {
	local i
	for i in 1 2 3; do "$1" $i; done
	cluster_wait_leader >/dev/null || fail "no leader"
}

start_all node_start
lockctl_works "old lockctl" env "LD_LIBRARY_PATH=$old/client-lib" "$old/cli/lockctl"
serve "old program with its library" env "LD_LIBRARY_PATH=$old/client-lib" "$old/calls"
serve "old program, linked statically" "$old/calls-static"
# A program built without a sanitizer cannot load a library built with one.
if grep -q '^LOCKD_SANITIZE:STRING=.' "$present/CMakeCache.txt"; then
	echo "skipped: old programs with a library that is built with a sanitizer"
else
	# The program expects age 0 from a session read. The first library always reported that; now only a leader with
	# a valid lease does. On a busy machine, only a cluster of one node guarantees such a response.
	serve "old program with the present library" "$present/cli/lockctl" dev -- \
		env "LD_LIBRARY_PATH=$present/client-lib" "$old/calls"
	lockctl_works "old lockctl with the present library" env "LD_LIBRARY_PATH=$present/client-lib" "$old/cli/lockctl"
fi
for i in 1 2 3; do node_kill $i; done
rm -rf "$folder"/node[123]

start_all old_node_start
lockctl_works "lockctl with old nodes" "$present/cli/lockctl"
serve "program with old nodes" "$present/tests/released/calls"
echo ok

# SPDX-License-Identifier: Apache-2.0
# Sourced instead of test.bash by the tests of lock features. TEST_SETUP selects the cluster that they run against:
#
#   single   one Raft group (the default)
#   groups   three groups
#   moving   three groups; slot_mover.c continuously moves every slot that the test uses
#
# topology_matrix.sh runs every test that calls setup_begin in each set-up.
. "$(dirname "${BASH_SOURCE[0]}")/test.bash"
setup=${TEST_SETUP:-single} mover_pid=''

# setup_begin BUILD NODES: replaces cluster_begin.
setup_begin() {
	[[ $setup =~ ^(single|groups|moving)$ ]] || fail "TEST_SETUP is '$setup'; use single, groups or moving"
	cluster_begin "$@"
	[ "$setup" = single ] || peer_flags+=(--groups 3)
	setup_start_mover env
}

# setup_start_mover COMMAND…: starts or restarts the mover under COMMAND, which can select a user with admin permission.
setup_start_mover() {
	[ "$setup" = moving ] || return 0
	[ -z "$mover_pid" ] || { kill "$mover_pid" && wait "$mover_pid"; }
	install "$bin/tests/integration/slot-mover" "$folder/slot-mover" || fail "slot-mover is not built"
	"$@" "$folder/slot-mover" >"$folder/slot-moves" &
	mover_pid=$!
}

setup_count_moves() { grep -c 'locks=[1-9]' "$folder/slot-moves"; }
setup_moves_exceed() { [ "$(setup_count_moves)" -gt "$1" ]; }

# Waits until one more slot has moved with a lock. Tests call this if they could otherwise end before the first move.
setup_await_move() {
	[ "$setup" != moving ] || eventually setup_moves_exceed "$(setup_count_moves)" || fail "no held lock moves"
}

# The last command of a test. Fails unless the set-up was in effect.
setup_verify() {
	[ "$setup" = single ] || grep -q 'group=3' "$folder"/node*.log || fail "the cluster has no third group"
	[ "$setup" = moving ] || return 0
	kill -0 "$mover_pid" || fail "slot-mover has ended"
	setup_moves_exceed 0 || fail "no slot has moved with a lock"
	echo "$(wc -l <"$folder/slot-moves") slot moves, $(setup_count_moves) of them with locks"
}

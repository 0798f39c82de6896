#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# out_of_memory.sh BUILD [STEP]: makes allocations fail in a real node, during startup and while it serves: either one
# allocation, or all from some point on. The node must either continue, or exit with status 70 or 1 and report that it
# is out of memory. It must serve again after a restart.
. "$(dirname "$0")/../harness/test.bash"
cluster_begin "$1" 1
step=${2:-1}
scarce=$(find "$bin/tests/integration" -name 'libfailing_malloc.*' | head -n 1)
! ldd "$bin/lockd/lockd" | grep -qE 'lib[at]san' || { echo "the sanitizer has its own allocator"; exit 77; }

# ended STATUS WHAT: accepts a clean exit, or an exit that reports a lack of memory.
ended() {
	case $1 in
	0) return ;;
	70 | 1) grep -vE '^\S+ (info|warning) ' "$folder/node1.log" | tail -n 1 | grep -qi 'out of memory' || fail "$2: status $1 without the reason" ;;
	*) fail "$2: status $1" ;;
	esac
	ends=$((ends + 1))
}

# Failures during startup: the node listens, or reports why it cannot.
start_with() {
	node_under=(env "LD_PRELOAD=$scarce" "$@")
	node_start 1 2>/dev/null
	local started=$? status=0
	if [ $started -eq 0 ]; then
		node_kill 1 TERM || status=$?
	else
		wait "${node_shell[1]}" || status=$?
	fi
	ended $status "start with $*"
}
ends=0
for ((n = 0; n < 2000; n += 97 / step)); do start_with SCARCE_AFTER=$n SCARCE_TIMES=1; done
for ((n = 0; n < 2000; n += 401 / step)); do start_with SCARCE_AFTER=$n; done
[ $ends -gt 0 ] || fail "void: no start ran out of memory"
echo "$ends starts ended for want of memory"

# Failures while the node serves.
job=0
serve_with() {
	node_under=(env "LD_PRELOAD=$scarce" SCARCE_ON_SIGNAL=1 "$@")
	node_start 1 || fail "no start"
	$lockctl --timeout $patience lock before -- true || fail "no lock"
	kill -USR1 "${node_pid[1]}"
	# Use a new name each time, because a lock that was held when the node exited stays held until its lease
	# expires.
	for i in 1 2 3; do $lockctl --timeout 1s lock "job-$((job += 1))" -- true >/dev/null 2>&1 || break; done
	local status=0
	if kill -0 "${node_pid[1]}" 2>/dev/null; then
		node_kill 1 TERM || status=$?
	else
		wait "${node_shell[1]}" || status=$?
	fi
	ended $status "service with $*"
}
ends=0
for ((n = 0; n < 60; n += 7 / step)); do serve_with SCARCE_AFTER=$n SCARCE_TIMES=1; done
for ((n = 0; n < 60; n += 20 / step)); do serve_with SCARCE_AFTER=$n; done
[ $ends -gt 0 ] || fail "void: no node ran out of memory"
echo "$ends nodes ended for want of memory"
node_under=()
node_start 1
$lockctl --timeout $patience lock before -- true || fail "the node does not serve any more"

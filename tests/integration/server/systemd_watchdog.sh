#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# systemd_watchdog.sh BUILD: delays one disk sync by three quarters of the systemd watchdog interval. The node must keep
# sending watchdog notifications meanwhile, and serve requests when the sync completes.
. "$(dirname "$0")/../harness/test.bash"
. "$(dirname "$0")/../harness/strace.bash"
strace_or_skip
cluster_begin "$1" 1
ldd "$bin/lockd/lockd" | grep -q libsystemd || { echo 'skipped: built without libsystemd'; exit 77; }
trap trace_clean EXIT
allowed_us=8000000
# Nothing listens on this socket; strace shows which notifications the node sends, and when.
node_under=(env "NOTIFY_SOCKET=$folder/manager" WATCHDOG_USEC="$allowed_us")
node_start 1
"$bin/cli/lockctl" --timeout $patience lock before -- true || fail "no lock"
trace_begin "${node_pid[1]}" "$folder/trace" -s 64 -e trace=sendmsg,sendto,fdatasync,fsync \
	-e "inject=fdatasync,fsync:delay_enter=$((allowed_us * 3 / 4)):when=1"
"$bin/cli/lockctl" --timeout $patience lock during -- true || fail "no lock after the disk has answered"
trace_end
reports=$(awk '/sync\(.*unfinished/ { stalled = 1 } /sync resumed/ { if (stalled) exit } stalled && /WATCHDOG=1/ { n++ }
	END { print n + 0 }' "$folder/trace")
grep -q 'sync resumed.*DELAYED' "$folder/trace" || fail "void: no write was slow: $(cat "$folder/trace")"
[ "$reports" -ge 2 ] || fail "$reports reports while the disk stalled: $(cat "$folder/trace")"

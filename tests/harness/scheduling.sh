#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Checks the sessions, priorities, signals and CPU times of launch.sh and scripts/background.sh.
. "$(dirname "$0")/../integration/harness/test.bash"
launch=$(dirname "$0")/launch.sh background=$(dirname "$0")/../../scripts/background.sh folder=$(mktemp -d)
# launch.sh kills what remains of this test, which could keep background.sh from ending its own session.
trap 'kill $(jobs -p) 2>/dev/null; wait; rm -rf "$folder"' EXIT
session_of() { ps -o sid= -p "$1" | tr -d ' '; }
terminate() { ! kill "$1"; } # succeeds when the process has ended

LOCKD_TEST_REPORTS=$folder expect_exit 3 "$launch" dev.a deadlines '' bash -c '(ulimit -t 1; while :; do :; done); exit 3'
expect_text "$folder/dev.a.cpu" '0m(0\.[4-9]|1\.)'
expect_exit 130 "$launch" dev.a deadlines '' sh -c 'kill -INT $$'
expect_exit 0 "$launch" dev.a deadlines '' sh -c 'sleep 600 & echo $!'
eventually has_ended "$(<"$folder/out")" || fail "a process outlives its test"

# The command has its own session, and finishes its clean-up when its wrapper is terminated repeatedly.
for wrapper in "$launch" "$background"; do
	arguments=()
	[ "$wrapper" = "$background" ] || arguments=(dev.a deadlines '')
	# The shell runs a trap only after its current command, and a sleep that starts after the signal does not get it.
	"$wrapper" "${arguments[@]}" sh -c 'trap "trap - TERM; sleep 0.5; rm $0; exit" TERM; echo $$ >$0
		while :; do sleep 0.1; done' "$folder/pid" &
	eventually test -s "$folder/pid" || fail "$wrapper starts no command"
	pid=$(<"$folder/pid")
	[ "$(session_of "$pid")" = "$pid" ] || fail "$wrapper starts no session"
	eventually terminate $! || {
		ps -o pid,stat,args -s "$pid"
		kill -KILL -- "-$pid"
		fail "$wrapper does not end"
	}
	has_ended "$pid" || fail "$wrapper leaves its command running"
	[ ! -e "$folder/pid" ] || fail "$wrapper has interrupted the clean-up"
done

if [ ! -w /proc/self/autogroup ] || [ "$(id -u)" -ne 0 ]; then # Linux can refuse the changes of other users.
	echo "skipped: the priority of the session, which needs root and autogroup"
	exit 0
fi
mkfifo "$folder/input"
"$background" sh -c 'echo $$ >"$0"; exec sleep 600' "$folder/pid" <"$folder/input" &
exec {input}>"$folder/input"
eventually test -s "$folder/pid" || fail "no command"
autogroup=/proc/$(<"$folder/pid")/autogroup
! within 1 grep -v 'nice 19$' "$autogroup" || fail "the session has $(<"$autogroup")"
exec {input}>&-
eventually grep 'nice 0$' "$autogroup" || fail "the session keeps its low priority"
echo ok

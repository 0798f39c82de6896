#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# background.sh COMMAND...: runs the command on the CPU time that other processes leave, until standard input ends.
# From then on the command competes with other sessions, so that it also finishes on a busy machine.
# Linux divides the CPU among sessions first (autogroup in sched(7)), so nice(1) suffices only where that is turned off.
set -eu
trap 'trap "" HUP INT TERM; kill -- -$! && wait $!; exit 130' HUP INT TERM
setsid sh -c '
	set_session_nice() { { echo "$1" >/proc/self/autogroup; } 2>/dev/null; }
	set_session_nice 19
	{ sleep 0.2; cat <&3; set_session_nice 0; } >/dev/null 2>&1 & # Without root, Linux allows one change in 0.1 s.
	exec nice -n 10 "$@" 3<&-' - "$@" 3<&0 </dev/null &
wait $!

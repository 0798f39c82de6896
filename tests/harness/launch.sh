#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# launch.sh NAME computes|deadlines 'PATHSPEC...' COMMAND...: CTest runs every test through this script.
# It omits a test whose paths are unchanged, and records the CPU time of the test's processes for scripts/costs.py.
set -eu
name=$1 kind=$2
read -ra paths <<<"$3"
shift 3

if [ ${#paths[@]} -gt 0 ]; then
	# shellcheck source=tests/harness/changed.bash
	. "${0%/*}/changed.bash"
	! omits 'the whole test' "${paths[@]}" || exit 77
fi

unset CI # With this variable, a waiting lockctl prints its reason.

# A test that runs CTest itself must not count those tests twice.
export LOCKD_TEST_CPU=/dev/null
[ -z "${LOCKD_TEST_REPORTS:-}" ] || LOCKD_TEST_CPU=$LOCKD_TEST_REPORTS/$name.cpu
unset LOCKD_TEST_REPORTS
trap 'times >>"$LOCKD_TEST_CPU"' EXIT

# The machine's lockctl.conf would supply endpoints and TLS files, so a private mount makes it look empty.
for file in /etc/lockd/lockctl.conf "${XDG_CONFIG_HOME:-${HOME:-}/.config}/lockd/lockctl.conf"; do
	[ -s "$file" ] || continue
	hide=(unshare --mount)
	[ "$EUID" = 0 ] || hide+=(--map-current-user --keep-caps)
	"${hide[@]}" true || { echo "cannot hide $file from the test; allow user namespaces, or move the file" >&2; exit 1; }
	# shellcheck disable=SC2016
	set -- "${hide[@]}" sh -c 'mount --bind /dev/null "$0" && exec setpriv --inh-caps=-all "$@"' "$file" "$@"
done

if [ "$kind" = computes ]; then
	"$@"
else
	# Linux divides the CPU among sessions first (autogroup in sched(7)). In a session of its own, the test keeps its
	# share beside one with many busy threads. It gets no signals from the terminal, so this script forwards them.
	# CTest repeats the terminal's signal, and a second one would interrupt the test's clean-up.
	trap 'trap "" HUP INT TERM; kill -- -$! && wait $!; exit 130' HUP INT TERM
	setsid env --default-signal=INT,QUIT "$@" <&0 &
	wait $! && status=0 || status=$?
	kill -KILL -- -$! 2>/dev/null || true # CTest would wait for a remaining process that has the output open.
	exit "$status"
fi

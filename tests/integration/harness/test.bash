# SPDX-License-Identifier: Apache-2.0
# Sourced by every integration test: the cluster functions, and checks that say what they saw.
set -u
. "$(dirname "${BASH_SOURCE[0]}")/../../harness/unknown_commands.bash"
. "$(dirname "${BASH_SOURCE[0]}")/../../../scripts/cluster.bash"
. "$(dirname "${BASH_SOURCE[0]}")/secured.bash"

if [ -z "${LOCKD_TEST_JQ:-}" ] && LOCKD_TEST_JQ=$(command -v jq); then
	export LOCKD_TEST_JQ
	PATH=$(realpath "$(dirname "${BASH_SOURCE[0]}")/bin"):$PATH
fi
# scripts/packages.sh may have installed a faster jq. Only this shell uses it, and only until it changes PATH, so the
# examples and the commands of the manual still run with the system's jq.
fast_jq=$(realpath -m "${BASH_SOURCE[0]%/*}/../../../build/jq/bin/jq")
[ ! -x "$fast_jq" ] || hash -p "$fast_jq" jq

fail() {
	echo "FAILED: $*" >&2
	for log in "${folder:-/nonexistent}"/node*.log; do
		[ -e "$log" ] && { echo "--- ${log##*/}" >&2; tail -n 8 "$log" >&2; }
	done
	exit 1
}

# expect_exit CODE COMMAND…: runs it; output in $folder/out (stdout) and $folder/err
expect_exit() {
	local want=$1 got=0
	shift
	"$@" >"$folder/out" 2>"$folder/err" || got=$?
	[ "$got" -eq "$want" ] || fail "exit $got instead of $want: $*
$(cat "$folder/out" "$folder/err")"
}

# expect_text FILE PATTERN: an extended regular expression must match in the file
expect_text() {
	grep -qE -- "$2" "$1" || fail "no match for '$2' in:
$(cat "$1")"
}

# expect_last_error I FILE: FILE holds the last error in the log of node I. Other threads may log until the process exits.
expect_last_error() {
	[ "$(grep -E '^\S+ error ' "$folder/node$1.log" | tail -n 1)" = "$(cat "$2")" ] || fail "node $1 has logged a later error"
}

# within SECONDS COMMAND…: repeats the command until it succeeds. Use it only to wait longer than `eventually`, or to
# check that something does not happen.
within() {
	local end=$((${EPOCHREALTIME/[.,]/} + $1 * 1000000))
	shift
	until "$@" >/dev/null 2>&1; do
		[ "${EPOCHREALTIME/[.,]/}" -lt "$end" ] || return 1
		sleep 0.05
	done
}

eventually() { within "$patience" "$@"; }

# is_frozen PID: no thread of the process can run. A thread that has exited counts as stopped.
is_frozen() { [ -e "/proc/$1" ] && ! grep -qs '^State:\s*[^TtZX[:space:]]' "/proc/$1"/task/*/status; }

# freeze PID…: stops the processes. `kill -STOP` alone returns while their threads may still run.
freeze() {
	local pid
	# The wrapper of process_1.sh cannot forward SIGSTOP.
	[ -z "${TEST_PROCESS_1:-}" ] || for pid in $(IFS=, && pgrep -x -P "$*" lockctl); do set -- "$@" "$pid"; done
	kill -STOP "$@" || fail "cannot stop the processes $*"
	for pid; do eventually is_frozen "$pid" || fail "process $pid does not stop"; done
}

# The kernel has made every thread runnable when the call returns.
thaw() { kill -CONT "$@"; }

# expect_fast WHAT MS LIMIT_MS: prints a duration. Only `scripts/search.sh timing`, which needs an idle machine,
# compares it with the limit. A test that calls this function needs the option TIMED in its CMakeLists.txt.
expect_fast() {
	echo "$1: $2 ms"
	[ -z "${LOCKD_TEST_TIMING:-}" ] || [ "$2" -le "$3" ] || fail "$1: $2 ms exceed the limit of $3 ms"
}

# survivor_ttl SECONDS: prints the TTL in seconds for a holder that must keep its lock through a fault. That it does so
# with a short TTL is a limit on a duration, so only the timing run uses SECONDS. The test needs the option TIMED.
survivor_ttl() { [ -n "${LOCKD_TEST_TIMING:-}" ] && echo "$1" || echo 10; }

# die_holding NAME OPTION…: a holder is killed as soon as it has the lock. Its lease expires 3 s later.
die_holding() { expect_exit 137 "$bin/cli/lockctl" lock "$@" --ttl 3s -- sh -c 'kill -KILL $PPID'; }

has_ended() { ! kill -0 "$1" 2>/dev/null; }

# states_agree N: N nodes answer, and all have applied the same entries with the same result. Nodes that have not
# joined a cluster yet are equal too, but do not count.
states_agree() {
	"$bin/cli/lockctl" status --json | jq -e --argjson n "$1" '([.nodes[] | select(.status == "OK" and .applied > 0)] | length == $n) and
		([.nodes[] | "\(.applied) \(.state_hash)"] | unique | length == 1)'
}

# peers_are I…: the nodes that are started from here on are configured with these
peers_are() {
	local i
	peer_flags=()
	for i; do peer_flags+=(--peer "$i 127.0.0.1:${peer_port[i]} 127.0.0.1:${client_port[i]}"); done
}

# endpoints_are I…: programs that are started from here on ask these
endpoints_are() {
	local i
	endpoints=''
	for i; do endpoints+="${endpoints:+,}127.0.0.1:${client_port[i]}"; done
	export LOCKD_ENDPOINTS=$endpoints
}

# members_are "1:voter 2:voter 3:learner": so the leader sees them, leading or not, and no change is under way
members_are() {
	"$bin/cli/lockctl" cluster members --json 2>/dev/null |
		jq -e --arg want "$1" '(.joint | not) and ([.members | sort_by(.node)[] | "\(.node):\(if .role == "leader" then "voter" else .role end)"] | join(" ")) == $want' >/dev/null
}

# candidates_are "4 5": these have called and are no members
candidates_are() {
	[ "$("$bin/cli/lockctl" cluster members --json 2>/dev/null | jq -r '[.candidates[].node] | sort | join(" ")')" = "$1" ]
}

now_ms() { awk '{printf "%d\n", $1 * 1000}' /proc/uptime; }

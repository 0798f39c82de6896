#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Checks that a wait or a lock which a client abandoned while the node was paused or down does not block other clients.
# See abandoned_requests.c.
. "$(dirname "$0")/../harness/topology_setup.bash"
setup_begin "$1" 1

# story NAME: runs one scenario, and pauses, resumes, kills or starts the node when the program asks.
story() {
	local word
	coproc "$bin/tests/integration/abandoned_requests" "$1" 2>"$folder/err"
	local program=$COPROC_PID
	while read -r word <&"${COPROC[0]}"; do
		case $word in
		stop) freeze "${node_pid[1]}" ;;
		continue) thaw "${node_pid[1]}" ;;
		kill) setup_await_move && node_kill 1 ;;
		start) node_start 1 --listen-metrics 127.0.0.1:0 ;;
		esac
		echo >&"${COPROC[1]}"
	done 2>/dev/null
	wait "$program" || fail "$1: $(cat "$folder/err")"
}

node_start 1
# If the pause interrupts a move, the lease starts with the import, after the client has exited. The waiter then stays
# until it expires, which P5 allows.
[ "$setup" = moving ] || story pause
story restart
story release

# Session expiry would also have removed the waiter, one TTL later. Check that no session expired.
eventually grep -q 'listening metrics=' "$folder/node1.log" || fail "the node serves no metrics"
exec {http}<>"/dev/tcp/127.0.0.1/$(grep -o 'listening metrics=.*' "$folder/node1.log" | tail -n 1 | cut -d: -f2)"
printf 'GET /metrics HTTP/1.0\r\n\r\n' >&"$http"
cat <&"$http" >"$folder/metrics"
# If the node is killed between an import and the client's lookup, the migrated session expires during the downtime.
[ "$setup" = moving ] || expect_text "$folder/metrics" '^lockd_sessions_expired_total 0'
echo "what was given up while the node could not hear it stood in nobody's way"
setup_verify

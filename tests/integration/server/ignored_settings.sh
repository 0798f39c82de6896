#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# ignored_settings.sh BUILD: a node warns in its log and in `lockctl health` of a setting that the replicated log
# overrides. Each remedy ends its warning, and the manual's procedures cause none.
. "$(dirname "$0")/../harness/test.bash"
cluster_begin "$(realpath "$1")" 3
cd "$folder" || exit 1

health() { "$lockctl" health >health.out; }
warns() { health && grep -qE -- "^warning: $1" health.out; }
is_quiet() { health && ! grep -E '^warning: .*(ignores|peer line|cannot restart)' health.out; }
# The second argument is the node whose log must have the warning.
expect_warning() {
	eventually warns "$1" || fail "the cluster is unhealthy, or lacks the warning '$1': $(<health.out)"
	expect_text "node$2.log" "warning $1"
}
expect_quiet() { eventually is_quiet || fail "$1: $(<health.out)"; }
# Runs the command in the warning that matches the pattern.
run_remedy() {
	local words
	read -ra words < <(grep -E -m 1 -- "$1" health.out | cut -d "'" -f 2)
	eventually "$lockctl" "${words[@]:1}" || fail "the remedy fails: ${words[*]}"
}
configure() { printf '%s\n' "${@:2}" >"$1.conf" && node_config[$1]=$folder/$1.conf; }
restart() { node_kill "$1" TERM && : >"node$1.log" && node_start "$1"; }
reload() { kill -HUP "${node_pid[$1]}"; }

echo "Keys that are fixed at bootstrap"
peers_are 1 2
endpoints_are 1 2
configure 1 'drift-ppm = 200000'
configure 2 'profile = wan' 'promise-ms = 1500'
for i in 1 2; do node_start $i; done
expect_warning 'node 2 ignores promise-ms = 1500, .* set promise-ms = 200 and heartbeat-ms = 100,' 2
configure 2 'profile = wan' 'promise-ms = 200' 'heartbeat-ms = 100'
restart 2 || fail "the node does not start after the remedy"
configure 1 'drift-ppm = 100000'
reload 1
expect_warning 'node 1 ignores drift-ppm = 100000, because the cluster uses 200000; .* set drift-ppm = 200000' 1
configure 1 'drift-ppm = 0' 'promise-ms = 100' 'heartbeat-ms = 50' 'check-quorum-ms = 250'
reload 1
expect_warning 'node 1 cannot restart with its reloaded configuration: .* check-quorum-ms must be at least 301' 1
configure 1 'drift-ppm = 200000' 'groups = 2'
: >node1.log
reload 1
expect_warning 'node 1 ignores groups = 2' 1
run_remedy groups
expect_quiet "after the remedies"
! grep 'require a restart' node1.log || fail "a restart would not apply the keys"
[ "$(grep -c ignores node1.log)" = 1 ] || fail "a warning is repeated"

echo "A joining node, with more groups than at bootstrap and a peer address from lockctl"
eventually "$lockctl" cluster grow 3 || fail "the cluster does not grow"
peer_flags+=(--peer "3 localhost:${peer_port[3]} 127.0.0.1:${client_port[3]}")
configure 3 'groups = 3' 'drift-ppm = 0'
node_start 3
eventually candidates_are 3 || fail "node 3 does not connect"
eventually "$lockctl" cluster add 3 --peer-address "127.0.0.1:${peer_port[3]}" || fail "node 3 is not added"
expect_warning 'node 3 ignores drift-ppm = 0' 3
configure 3 'groups = 3'
reload 3
expect_quiet "after node 3 has joined"
! grep -E 'ignores (groups|promise)|peer line' node[23].log || fail "a false alarm"

echo "A client address that is not recorded"
free_ports 1
client_port[3]=${ports[-1]}
peers_are 1 2 3
endpoints_are 1 2 3
restart 3
expect_warning 'the peer line of node 3 differs' 3
run_remedy 'peer line'
expect_quiet "after the client address is recorded"

echo "A peer address that is not recorded"
free_ports 1
peer_port[3]=${ports[-1]}
peers_are 1 2 3
for i in 1 2 3; do node_kill $i TERM; done
: >node3.log
node_start 3
eventually grep -q 'the peer line of node 3 differs' node3.log || fail "the node without a leader does not warn"
configure 2
for i in 1 2; do node_start $i; done
expect_warning 'node 1 reaches node 3 through its peer line' 1
run_remedy 'node 1 reaches'
expect_quiet "after the peer address is recorded"
echo ok

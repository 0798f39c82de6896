#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# many_clients.sh BUILD: a secured cluster queues a burst of connections, skips abandoned handshakes, enforces
# max-connections, and makes `health --can-stop` wait for the clients of a restarted node, but not for ever.
. "$(dirname "$0")/../harness/test.bash"
cluster_begin "$1" 3
ulimit -n 4096 && [ "$(cat /proc/sys/net/core/somaxconn)" -ge 1024 ] || exit 77
clients=(python3 -B "$(dirname "$0")/many_clients.py")
secured_start --max-connections 200 --listen-local off
expect_exit 0 as_admin "$lockctl" cluster transfer 1 --timeout "$patience"

freeze "${node_pid[3]}"
expect_exit 0 "${clients[@]}" burst "${client_port[3]}" "${node_pid[3]}"

"${clients[@]}" fill "${client_port[1]}" "$ca_directory/users/app" >"$folder/filled" &
filler=$!
trap 'kill $filler; cluster_end' EXIT
within 300 test -s "$folder/filled" || fail "no client is refused"
expect_text "$folder/filled" '^200 connections; then: .*too many connections'

# The 200 clients never connect to the other nodes. The leader gives up on them 5 s after it has first heard a node.
# The first check waits for that, or the next one could name node 2.
expect_exit 0 as_admin "$lockctl" health --can-stop 1
node_kill 3 TERM
began=$(now_ms)
node_start 3 --listen-local off
expect_exit 0 as_admin "$lockctl" health --wait "$patience"
as_admin "$lockctl" health --can-stop 1 --wait 1ms >"$folder/early"
[ $(($(now_ms) - began)) -ge 5000 ] ||
	expect_text "$folder/early" '^node 1 cannot be stopped: about (199|20.) clients are still reconnecting to node 3'
expect_exit 0 as_admin "$lockctl" health --can-stop 1
[ $(($(now_ms) - began)) -ge 5000 ] || fail "the check has not waited for the clients"

node_kill 3 TERM
node_under=(prlimit --nofile=1000)
node_start 3 --max-connections 5000
expect_text "$folder/node3.log" 'too low for max-connections.* connections=616 max-connections=5000 open_files=1000'
expect_exit 64 "$bin/lockd/lockd" --check-config --max-connections 131073
expect_text "$folder/err" 'max-connections.*131072'

#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# unix_socket_users.sh BUILD: checks that a node identifies the local users of its Unix socket by their credentials, not
# by names that they supply, and attributes their operations correctly in the audit log.
. "$(dirname "$0")/../harness/topology_setup.bash"
[ "$(id -u)" -eq 0 ] && setpriv --reuid 1 --regid 1 --clear-groups true 2>/dev/null || { echo "needs root, to act as two users"; exit 77; }
setup_begin "$1" 1
lockctl=$folder/bin/lockctl socket=$folder/socket
# Other users cannot access the build directory or a directory created by mktemp.
chmod 711 "$folder"
install -D "$bin/cli/lockctl" "$lockctl"
install -D "$bin"/client-lib/liblockd.so.0 -t "$folder/lib"
export LD_LIBRARY_PATH=$folder/lib LOCKD_ENDPOINTS=$socket

as() {
	local uid=$1
	shift
	setpriv --reuid "$uid" --regid "$uid" --clear-groups env HOME=/ "$@"
}
daemon=$(id -nu 1)

node_start 1 --listen-local "$socket"
eventually as 1 "$lockctl" lock ready -- true || fail "the socket does not serve: $(as 1 "$lockctl" lock ready -- true 2>&1)"

as 1 "$lockctl" lock deploy -- sleep 600 2>"$folder/deploy" &
eventually as 1 "$lockctl" show deploy || fail "deploy is not held"
eventually as 54321 "$lockctl" revoke deploy --now || fail "deploy is not broken"
expect_text "$folder/node1.log" 'event=audit who="user:54321" from=pid:[0-9]+ did=break lock="deploy" token=[0-9]+ revision=[0-9]+( group=[0-9]+)?$'
wait $!

# A lock name cannot inject a field into the audit record.
as 1 "$lockctl" lock 'a" who="root' -- sleep 600 2>/dev/null &
eventually as 1 "$lockctl" recall 'a" who="root' || fail "not recalled"
expect_text "$folder/node1.log" "event=audit who=\"user:$daemon\" from=pid:[0-9]+ did=recall lock=\"a\\\\\" who=\\\\\"root\" "
wait $!

# A TCP client is anonymous.
LOCKD_ENDPOINTS=127.0.0.1:${client_port[1]} as 1 "$lockctl" lock deploy -- sleep 600 2>/dev/null &
eventually "$lockctl" show deploy || fail "deploy is not held"
LOCKD_ENDPOINTS=127.0.0.1:${client_port[1]} expect_exit 0 as 1 "$lockctl" recall deploy
expect_text "$folder/node1.log" 'event=audit who=anybody from=127.0.0.1:[0-9]+ did=recall lock="deploy" '
wait $!

# A killed node leaves its socket file behind. The restarted node replaces it, and clients reconnect.
as 1 "$lockctl" lock kept --ttl 30s -- sleep 600 2>/dev/null &
holder=$!
eventually as 1 "$lockctl" show kept || fail "kept is not held"
setup_await_move
node_kill 1
[ -S "$socket" ] || fail "the socket is gone"
node_start 1 --listen-local "$socket"
eventually as 1 "$lockctl" recall kept || fail "not recalled"
eventually grep -qE "who=\"user:$daemon\" .* lock=\"kept\"" "$folder/node1.log" || fail "the next node does not know the user"
wait $holder
node_kill 1 TERM || fail "exit $? on SIGTERM"
[ ! -e "$socket" ] || fail "the socket is left behind"

expect_exit 1 timeout $patience "$bin/lockd/lockd" --data "$folder/other" --listen-client 127.0.0.1:0 --listen-peer 127.0.0.1:0 --listen-local /nonexistent/socket
expect_text "$folder/err" 'cannot listen on /nonexistent/socket: .*listen-local'
expect_exit 64 "$bin/lockd/lockd" --listen-local socket
expect_text "$folder/err" 'an absolute path'
setup_verify

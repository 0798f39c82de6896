#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# blocked_output.sh BUILD: a node and lockd-web serve requests and stop while their logs are not read. The node also
# does so while its service manager reads no notifications.
. "$(dirname "$0")/../harness/test.bash"
cluster_begin "$1" 1
free_ports 2
metrics=127.0.0.1:${ports[-2]} web=127.0.0.1:${ports[-1]}

# start_node LOG [VARIABLE=VALUE…]
start_node() {
	env "${@:2}" "$bin/lockd/lockd" --data "$folder/node1" --listen-client "$endpoints" --listen-peer 127.0.0.1:0 \
		--listen-metrics "$metrics" 2>"$1" &
	node=$!
	expect_exit 0 "$lockctl" --timeout $patience lock job -- true
}
# expect_clean_stop PID NAME
expect_clean_stop() {
	kill -TERM "$1"
	eventually has_ended "$1" || fail "$2 does not stop"
	wait "$1" || fail "$2 exited with status $?"
}
has_dropped_lines() { curl -sf "http://$metrics/metrics" | grep -qE '^lockd_log_lines_dropped_total [1-9]'; }

# A pipe that is open and full.
mkfifo "$folder/pipe"
exec {pipe}<>"$folder/pipe"
dd if=/dev/zero of="$folder/pipe" bs=4096 oflag=nonblock 2>/dev/null
start_node "$folder/pipe"
"$bin/web/lockd-web" --listen "$web" 2>"$folder/pipe" &
gateway=$!
eventually curl -sf -m 2 "http://$web/" || fail "lockd-web does not serve"
expect_clean_stop $gateway lockd-web
expect_clean_stop $node "the node with a blocked log"
exec {pipe}<&-

start_node /dev/full
eventually has_dropped_lines || fail "failed writes are not counted"
expect_clean_stop $node "the node with a full log"

ldd "$bin/lockd/lockd" | grep -q libsystemd || exit 0
# The manager's socket is full from the start. After SIGUSR1, the manager prints the messages.
python3 -u - "$folder/manager" >"$folder/messages" <<'END' &
import contextlib, signal, socket, sys
signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGUSR1])
manager = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
manager.bind(sys.argv[1])
with contextlib.suppress(BlockingIOError):
    while True:
        with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as sender:
            sender.sendto(b"filler", socket.MSG_DONTWAIT, sys.argv[1])
print("full")
signal.sigwait([signal.SIGUSR1])
while True:
    print(manager.recv(4096).decode())
END
manager=$!
eventually grep -q full "$folder/messages" || fail "the manager did not start"
start_node "$folder/node1.log" "NOTIFY_SOCKET=$folder/manager"
expect_clean_stop $node "the node with a blocked manager"

start_node "$folder/node1.log" "NOTIFY_SOCKET=$folder/manager"
kill -USR1 $manager
eventually grep -q READY=1 "$folder/messages" || fail "READY=1 was lost"
expect_clean_stop $node "the node"
eventually grep -q STOPPING=1 "$folder/messages" || fail "STOPPING=1 was lost"

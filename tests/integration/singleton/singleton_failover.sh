#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# singleton_failover.sh BUILD SOURCE [ROUNDS]: three hosts, each a container with a systemd of its own that runs
# lockd.service and a service made a singleton by docs/recipes/singleton.md, as printed. In each round the service
# leaves its host in six ways: moved to a chosen host, restarted, recalled, cut off from the cluster, its lock holder
# killed, its lock holder frozen. It never runs on two hosts; the smallest margin is printed. The service works in a
# child process with a session of its own.
# shellcheck source=tests/integration/harness/systemd_hosts.bash
. "$(dirname "$0")/../harness/systemd_hosts.bash"
build=$(realpath "$1") source=$(realpath "$2") rounds=${3:-1}
hosts_begin "$build" "$source" "$rounds"
give_up() {
	echo "FAILED: $*" >&2
	cat "$work/shared/desk.log" >&2
	for i in 1 2 3; do
		echo "--- host $i" >&2
		{ tail -n 5 "$work/$i.log"; here "$i" journalctl --no-pager -n 25 -u worker -u lockd-singleton-worker -u lockd; } >&2 2>/dev/null
	done
	exit 1
}

cp "$build/tests/integration/singleton_mock_service" "$work/installed/usr/local/bin/singleton" || exit 1
truncate -s 4096 "$work/shared/desk"
touch "$work/shared/desk.log"

for i in 1 2 3; do
	host_create "$i"
	root=$work/$i/root
	for peer in 1 2 3; do echo "peer = $peer 10.0.0.$peer:7601 10.0.0.$peer:7600"; done >"$root/etc/lockd/lockd.conf"
	printf '%s\n' "node = $i" 'tls = off' >>"$root/etc/lockd/lockd.conf"
	echo "endpoints = 10.0.0.1,10.0.0.2,10.0.0.3" >"$root/etc/lockd/lockctl.conf"
	printf '[Service]\nExecStart=setsid --fork --wait /usr/local/bin/singleton /shared/desk %%H\n' >"$root/etc/systemd/system/worker.service"
	host_boot "$i"
done
for i in 1 2 3; do
	host_await "$i"
	here "$i" systemctl start lockd || give_up "lockd.service does not start"
done

awk '/^```$/ {on = 0} /^```sh$/ {on = 1; next} on && /worker/ {gsub(/sudo /, ""); print}' \
	"$source/docs/recipes/singleton.md" | sed 's/lockctl singleton worker/& --ttl 3s/' >"$work/shared/commands"
grep -q 'singleton worker --ttl' "$work/shared/commands" || give_up "docs/recipes/singleton.md has no singleton"
for i in 1 2 3; do
	here "$i" bash -ex /shared/commands >"$work/log" 2>&1 || give_up "$(cat "$work/log")"
done

starts() { [ "$(wc -l <"$work/shared/desk.log")" -ge "$1" ]; }
queued() { here "$1" lockctl show services/worker --json | jq -e ".waiting >= $2"; }
status_is() { here "$1" systemctl show --property=StatusText lockd-singleton-worker | grep -qE "^StatusText=$2"; }
eventually starts 1 || give_up "the service does not start"

fail_over() {
	local number=$1 way=$2 last active token target
	read -r last token _ < <(tail -n 1 "$work/shared/desk.log")
	active=${last#host}
	eventually queued "$((active % 3 + 1))" 1 || give_up "nobody waits for the service"
	case $way in
	moved)
		eventually queued "$active" 2 || give_up "a host does not wait for the service"
		target=$(here "$active" lockctl show services/worker --json | jq -r '.waiters[1].host')
		here "$active" lockctl recall services/worker --to "$target" --wait $patience
		;;
	restarted) here "$active" systemctl restart worker ;;
	recalled) here "$active" lockctl recall services/worker ;;
	killed) here "$active" systemctl kill --signal=KILL lockd-singleton-worker ;;
	frozen) here "$active" systemctl kill --signal=STOP lockd-singleton-worker ;;
	"cut off") touch "$work/shared/desk.stubborn"; ip -n "host$active" link set eth0 down ;;
	esac || give_up "it cannot be $way"
	eventually starts "$((number + 1))" || give_up "$way on $last, it starts nowhere"
	case $way in
	moved) sed -n "$((number + 1))p" "$work/shared/desk.log" | grep -q "^$target " || give_up "wrong host" ;;
	frozen) here "$active" systemctl kill --signal=CONT lockd-singleton-worker ;;
	"cut off") rm "$work/shared/desk.stubborn"; ip -n "host$active" link set eth0 up ;;
	esac
	grep BESIDE "$work/shared/desk.log" && give_up "$way on $last, it runs twice"
	tail -n 1 "$work/shared/desk.log" | awk -v way="$way" '{print $3, way}' >>"$work/margins"
}
n=1
for ((round = 0; round < rounds; round++)); do
	for way in moved restarted recalled "cut off" killed frozen; do fail_over $((n++)) "$way"; done
done

# A program on the host reaches its node without a network, also a node that was killed, and the node knows who it is.
here 1 systemctl kill --signal=KILL lockd
eventually here 1 setpriv --reuid daemon --clear-groups env LOCKD_ENDPOINTS=/run/lockd/socket lockctl lock local -- true || give_up "the socket: $(here 1 setpriv --reuid daemon --clear-groups env LOCKD_ENDPOINTS=/run/lockd/socket lockctl lock local -- true 2>&1; here 1 ls -la /run/lockd)"
for user in daemon bin; do
	here 1 setpriv --reuid $user --clear-groups lockctl --endpoints /run/lockd/socket --timeout $patience rule test me lock local >"$work/log" 2>&1
	grep -qw "user:$user" "$work/log" || give_up "the node does not know $user: $(cat "$work/log")"
done

# A node reads the keys of TLS that root alone can read, where the manual says to put them.
here 1 lockctl cert nodes /etc/lockd/lockd.conf --dir /certs >"$work/log" 2>&1 || give_up "$(cat "$work/log")"
awk '/^```/ {on = !on; next} on && /node\.key/ && /\/etc\/lockd/' "$source/docs/SECURITY.md" >"$work/shared/commands"
here 1 sh -exc 'cp /certs/nodes/1/* /etc/lockd && . /shared/commands && sed -i /^tls/d /etc/lockd/lockd.conf &&
	printf "tls = accept\ntls-ca = ca.crt\ntls-cert = node.crt\n" >>/etc/lockd/lockd.conf && systemctl reload lockd' \
	>"$work/log" 2>&1 || give_up "no TLS: $(cat "$work/log")"
eventually here 1 sh -c 'journalctl -u lockd | grep "TLS: mode=accept"' || give_up "a reload does not pass the key to the node"
here 1 systemctl restart lockd >"$work/log" 2>&1 || give_up "no TLS after a restart: $(cat "$work/log")"

read -r active token _ < <(tail -n 1 "$work/shared/desk.log")
for i in 1 2 3; do
	want="waits for services/worker, held by root on $active with token $token"
	[ "host$i" != "$active" ] || want="holds services/worker with token $token, lease expires in [0-9.]+m?s"
	eventually status_is "$i" "$want" || give_up "host $i does not say: $want"
done

awk '$1 <= 0 {print "FAILED: no margin: " $0; bad = 1} END {exit bad}' "$work/margins" || give_up "margins"
sort -n "$work/margins" | awk -v n="$((n - 1))" '
	{us = $1; $1 = ""; if (!($0 in seen)) {seen[$0]; list = list "," $0 " " us / 1000 " ms"; if (!least) least = us / 1000}}
	END {print n " fail-overs, never on two hosts; smallest margin " least " ms (" substr(list, 3) ")"}'

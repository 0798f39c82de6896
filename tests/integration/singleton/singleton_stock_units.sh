#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# singleton_stock_units.sh BUILD: singletons under a booted systemd, with Debian's unmodified units of nginx,
# haproxy, redis-server and cron, a timer, a socket, and edited units. A `lockctl lock` stands in for the other hosts.
# The checks use separate services, so they run at the same time.
# shellcheck source=tests/integration/singleton/singleton_host.bash
. "$(dirname "$0")/singleton_host.bash"
create_host "$1"
checks=(boot edited leftovers crash timer busy socket tls released environment)

for service in nginx haproxy redis-server cron; do
	if [ -e "/lib/systemd/system/$service.service" ]; then
		checks+=("${service%-server}")
	else
		echo "skipped: $service is not installed; run scripts/packages.sh"
	fi
done
# The containers must not run this machine's own jobs or serve its own sites. chroot confines symbolic links.
chroot "$root" bash -c 'rm -rf /etc/{crontab,cron.d/*,nginx/{conf.d,sites-enabled}/*} /var/{spool/cron/crontabs,lib/redis}/*'
start_host

# daemon SERVICE PROGRAM PROBE...: the life cycle of a real service, which works if the command PROBE succeeds.
daemon() {
	local pid
	rival "$1" true && rival_holds "$1"
	there timeout $patience systemctl restart "$1" || fail "$1: starting on a standby host fails or waits for the lock"
	eventually waiters_are "$1" 1 || fail "$1 does not wait for the lock"
	there pgrep -x "$2" && fail "$1 runs without the lock"
	rival_leaves "$1"
	eventually is "$1" SubState running && eventually there "${@:3}" || fail "$1 does not take over"

	pid=$(value "$1" MainPID)
	if is "$1" CanReload yes; then
		there systemctl reload "$1" && eventually there "${@:3}" && is "$1" MainPID "$pid" || fail "$1: reload"
	fi
	there systemctl restart "$1" && eventually is "$1" SubState running || fail "$1: restart"
	eventually there "${@:3}" || fail "$1 does not work after a restart"

	rival "$1" sh -c "! pgrep -x $2"
	eventually waiters_are "$1" 1 && there lockctl recall "services/$1" && rival_holds "$1"
	is "$1" Result success || fail "$1 did not stop cleanly: $(value "$1" Result)"
	eventually waiters_are "$1" 1 || fail "$1 does not queue again after a recall"
	there systemctl stop "$1"
	eventually waiters_are "$1" 0 || fail "$1 still waits for the lock after it was stopped"
	rival_leaves "$1" || fail "$1 was still running when the other host got the lock"
}

prepare_nginx() {
	echo 'server { listen 127.0.0.1:8081; return 200; }' | append /etc/nginx/conf.d/test.conf
	singleton nginx
}
check_nginx() { daemon nginx nginx curl -sf http://127.0.0.1:8081/; }

prepare_haproxy() {
	printf 'frontend test\n bind 127.0.0.1:8082\n http-request return status 200\n' | append /etc/haproxy/haproxy.cfg
	singleton haproxy
}
check_haproxy() { daemon haproxy haproxy curl -sf http://127.0.0.1:8082/; }

prepare_redis() {
	singleton redis-server
	# The unit may execute only Debian's libraries, but this machine's loader may prefer those of a toolchain.
	printf '[Service]\nEnvironment=LD_LIBRARY_PATH=/usr/lib/%s\n' "$(cc -print-multiarch)" |
		append /etc/systemd/system/redis-server.service.d/libraries.conf
}
check_redis() { daemon redis-server redis-server redis-cli ping; }

prepare_cron() {
	echo '@reboot root sleep 601' | append /etc/cron.d/test
	singleton cron
}
check_cron() {
	# Debian's unit has KillMode=process, so systemd leaves running jobs behind.
	there systemctl start cron && eventually there pgrep -fx 'sleep 601' || fail "cron does not run its job"
	rival cron sh -c '! pgrep -fx "sleep 601"'
	eventually waiters_are cron 1 && there systemctl stop cron && rival_holds cron
	rival_leaves cron || fail "cron's job was still running when the other host got the lock"
	daemon cron cron pgrep -x cron
}

# A target that wants the service is reached although the cluster is not.
prepare_boot() {
	unit standby.service '[Service]' 'ExecStart=touch /shared/standby.ran' 'Restart=always'
	unit standby.target '[Unit]' 'Requires=standby.service' 'After=standby.service'
	singleton standby --endpoints '/shared/no "node" at $HOME, /shared/100%n\x'
}
check_boot() {
	there timeout $patience systemctl start standby.target || fail "the target waits for the lock"
	there grep -qzxF '/shared/no "node" at $HOME, /shared/100%n\x' /run/lockd-singleton/standby.service.settings ||
		fail "systemd changed the text of --endpoints"
	sleep 1
	[ ! -e "$shared/standby.ran" ] && is standby NRestarts 0 || fail "the service ran or restarted without the lock"
}

# `systemctl edit` writes override.conf, which systemd reads after lockd.conf.
prepare_edited() {
	for name in edited reset; do
		unit $name.service '[Service]' 'Type=forking' 'ExecStart=sh -c "sleep 600 &"'
		singleton $name
		unit $name.service.d/override.conf '[Service]' 'Type=exec' 'ExecStartPre=true' 'ExecStart=' \
			"ExecStart=sh -c 'echo \$\$LOCKD_TOKEN >/shared/$name.ran; exec sleep 600'"
	done
	echo 'ExecCondition=' >>"$units/reset.service.d/override.conf"
}
check_edited() {
	rival edited true && rival_holds edited
	there systemctl restart edited && eventually waiters_are edited 1 || fail "the edited service does not wait"
	there systemctl restart reset 2>/dev/null && fail "a service without its gate starts"
	[ ! -e "$shared/edited.ran" ] && [ ! -e "$shared/reset.ran" ] || fail "an edited service ran without the lock"
	rival_leaves edited
	eventually test -s "$shared/edited.ran" || fail "the edited command does not run"
	there lockctl check services/edited "$(cat "$shared/edited.ran")" || fail "LOCKD_TOKEN is not the current token"
}

# Processes that ignore SIGTERM and have left their session die with the lease, whatever happens to lockctl.
prepare_leftovers() {
	unit stubborn.service '[Service]' 'KillMode=process' 'TimeoutStopSec=1s' \
		'ExecStart=sh -c "trap \"\" TERM; setsid sleep 602 & exec sleep 603"'
	singleton stubborn --ttl 3s
}
holder_pid() { value lockd-singleton-stubborn MainPID; }
watchdog_pid() { there pgrep -P "$(holder_pid)"; }
check_leftovers() {
	local fault pid
	there systemctl start stubborn
	for fault in frozen both_killed watchdog_killed; do
		eventually there pgrep -fx 'sleep 602' || fail "the service does not start before the fault '$fault'"
		rival stubborn sh -c '! pgrep -fx "sleep 60[23]"'
		eventually waiters_are stubborn 1 || fail "the other host does not wait"
		pid=$(holder_pid)
		case $fault in
		frozen) there systemctl kill --signal=STOP lockd-singleton-stubborn ;;
		both_killed) there sh -c "kill -KILL $(watchdog_pid) $pid" ;;
		watchdog_killed) there sh -c "kill -KILL $(watchdog_pid)" ;;
		esac
		rival_holds stubborn
		[ $fault != frozen ] || there sh -c "kill -CONT $pid 2>/dev/null"
		rival_leaves stubborn || fail "$fault: the service was still running when the other host got the lock"
	done
	eventually there pgrep -fx 'sleep 602' || fail "the service does not return"
}

# A crash passes the lock on, and Restart= queues this host again. Reloading systemd disturbs nothing.
prepare_crash() {
	unit crashing.service '[Service]' 'ExecStart=sleep 604' 'Restart=on-failure'
	singleton crashing
}
check_crash() {
	there systemctl start crashing && eventually is crashing SubState running || fail "the service does not start"
	rival crashing true
	eventually waiters_are crashing 1 && there systemctl kill --signal=KILL crashing && rival_holds crashing
	eventually waiters_are crashing 1 || fail "the host does not queue again after a crash"
	rival_leaves crashing
	eventually is crashing SubState running || fail "the service does not return after a crash"
}

prepare_timer() {
	for name in job nightly; do
		unit $name.timer '[Timer]' 'OnActiveSec=10ms' 'AccuracySec=1ms'
		unit $name.service '[Service]' "ExecStart=sh -c 'echo ran >>/shared/$name.runs'"
	done
	echo 'Type=oneshot' >>"$units/nightly.service"
	! there lockctl singleton job 2>"$shared/err" || fail "a timer without --once-per is accepted"
	expect_text "$shared/err" 'add --once-per'
	LOCKD_ARGUMENT_WARNINGS=off singleton job && singleton nightly --once-per 1h
	[ ! -s "$shared/nightly.warnings" ] || fail "$(cat "$shared/nightly.warnings")"
}
check_timer() {
	for name in job nightly; do
		there systemctl start $name.timer && eventually lines_are $name.runs 1 || fail "the timer does not run $name"
		eventually is lockd-singleton-$name LoadState not-found || fail "the holder of $name remains"
		there systemctl start $name
		eventually is lockd-singleton-$name LoadState not-found || fail "the second holder of $name remains"
	done
	lines_are job.runs 2 || fail "two starts ran the job $(wc -l <"$shared/job.runs") times"
	lines_are nightly.runs 1 || fail "the job ran during its cooldown"
}

# A busy systemd runs queued jobs late. A unit that is ordered before the holder has the same effect.
prepare_busy() {
	unit single.service '[Service]' "ExecStart=sh -c 'echo ran >>/shared/single.runs'"
	unit blocker.service '[Unit]' 'Before=lockd-singleton-single.service' '[Service]' 'Type=oneshot' \
		"ExecStart=sh -c 'until [ -e /shared/blocker.end ]; do sleep 0.1; done'"
	singleton single
}
check_busy() {
	rival single true && rival_holds single
	there systemctl start single && eventually waiters_are single 1 || fail "the job does not wait"
	there systemctl start --no-block blocker && rival_leaves single
	eventually lines_are single.runs 1 && eventually is lockd-singleton-single ActiveState inactive ||
		fail "the job does not run and finish"
	touch "$shared/blocker.end"
	eventually is lockd-singleton-single LoadState not-found || fail "the holder of the job remains"
	lines_are single.runs 1 || fail "one start ran the job $(wc -l <"$shared/single.runs") times"
}

# A connection to a standby host waits until the host has the lock.
prepare_socket() {
	cat >"$shared/echo.py" <<-'END'
		import os, socket
		assert os.environ["LISTEN_PID"] == str(os.getpid())
		listener = socket.socket(fileno=3)
		while True:
		    with listener.accept()[0] as connection:
		        connection.recv(4096)
		        connection.sendall(b"HTTP/1.0 200 OK\r\n\r\n")
	END
	unit echo.socket '[Socket]' 'ListenStream=127.0.0.1:8083'
	unit echo.service '[Service]' 'ExecStart=/usr/bin/python3 /shared/echo.py'
	singleton echo
}
check_socket() {
	rival echo true && rival_holds echo
	there systemctl start echo.socket
	there curl -sf --max-time 40 http://127.0.0.1:8083/ &
	local client=$!
	eventually waiters_are echo 1 || fail "the connection does not make the host queue"
	sleep 3
	is echo.socket ActiveState active && is echo MainPID 0 || fail "the socket failed, or the service runs"
	rival_leaves echo
	wait $client || fail "the connection was not served"
}

# The key is readable only by root, and the service has neither that privilege nor a network.
prepare_tls() {
	printf 'node = 1\npeer = 1 127.0.0.1:7701 127.0.0.1:7700\nfirst-admin = user:worker\n' >"$shared/tls.conf"
	there sh -ec 'cd /shared; lockctl cert nodes tls.conf; lockctl cert user worker' >"$work/log" 2>&1 || fail "$(cat "$work/log")"
	printf 'tls = require\ntls-ca = %s/ca.crt\ntls-cert = %s/node.crt\ntls-key = %s/node.key\n' \
		/shared/lockd-certs/nodes/1{,,} >>"$shared/tls.conf"
	unit tls-node.service '[Service]' 'Type=notify' 'ExecStart=lockd --config /shared/tls.conf --data /shared/tls-data'
	unit secure.service '[Service]' 'User=daemon' 'PrivateNetwork=yes' 'ExecStart=sleep 605'
	local files=shared/lockd-certs/users/worker
	singleton secure --endpoints 127.0.0.1:7700 --tls-ca $files/ca.crt --tls-cert $files/user.crt --tls-key $files/user.key
}
check_tls() {
	there systemctl start tls-node secure && eventually is secure SubState running || fail "no start with TLS"
}

# The drop-in of earlier releases uses the same lock, and can be replaced.
prepare_released() {
	unit old.service '[Service]' 'ExecStart=sleep 606'
	unit old.service.d/lockd.conf '[Unit]' 'StartLimitIntervalSec=0' '[Service]' 'Type=notify' 'NotifyAccess=all' \
		'WatchdogSec=0' 'ExecStart=' 'ExecStart=/usr/bin/lockctl lock services/%N --notify -- sleep 606' \
		'KillMode=mixed' 'Restart=always' 'RestartSec=1s'
}
check_released() {
	rival old true && rival_holds old
	there systemctl start old && eventually waiters_are old 1 || fail "the old drop-in does not wait"
	rival_leaves old
	eventually there pgrep -fx 'sleep 606' || fail "the old drop-in does not start the service"
}

# The service's variables choose the cluster, but cannot load code into the gate, which runs as root.
prepare_environment() {
	unit 'a\x2db@.service' '[Service]' 'User=daemon' 'Environment=LOCKD_ENDPOINTS=/run/lockd/socket' \
		'Environment=LD_DEBUG=libs LD_DEBUG_OUTPUT=/shared/loader/log' 'ExecStart=sleep 607'
	mkdir -m 777 "$shared/loader"
	singleton 'a\x2db@'
}
check_environment() {
	local service='a\x2db@one'
	there systemctl start "$service" && eventually is "$service" SubState running || fail "the instance does not start"
	eventually there grep -qzxF "LOCKD_LOCK=services/$service" "/proc/$(value "$service" MainPID)/environ" ||
		fail "the instance lacks LOCKD_LOCK"
	there grep -qz ^LOCKD_ENDPOINTS=/run "/run/lockd-singleton/$service.service.settings" || fail "LOCKD_ENDPOINTS is ignored"
	[ -z "$(find "$shared/loader" -type f -user root)" ] || fail "the service's variables reached the loader as root"
}

# Runs alone, because it reloads systemd.
check_regenerate() {
	local pid
	pid=$(value crashing MainPID)
	singleton old --ttl 17s
	there systemctl daemon-reexec && eventually is crashing MainPID "$pid" || fail "re-executing systemd stops a singleton"
	for ttl in 17 18; do
		[ $ttl = 17 ] || { singleton old --ttl ${ttl}s && there systemctl daemon-reload; }
		there systemctl restart old && eventually is old SubState running || fail "no start with --ttl ${ttl}s"
		there lockctl show services/old --json | jq -e ".holder | .label == \"old.service\" and .ttl_ms == ${ttl}000" >/dev/null ||
			fail "--ttl ${ttl}s is not in effect: $(there lockctl show services/old --json)"
	done
	there systemctl stop crashing && is_free crashing || fail "the lock is not released after systemd was re-executed"
}

run_checks "${checks[@]}"
(check_regenerate) || report
echo "ok: ${checks[*]}"

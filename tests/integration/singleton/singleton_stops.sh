#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# singleton_stops.sh BUILD: under a booted systemd, a singleton stays stopped however systemd stops it, its
# ExecStopPost= completes however it is killed, and a service that `lockctl singleton` accepts can start.
# shellcheck source=tests/integration/singleton/singleton_host.bash
. "$(dirname "$0")/singleton_host.bash"
create_host "$1"
start_host

# worker NAME SETTING...: a singleton with these [Unit] settings that records its start, and a plain NAME-peer.service.
worker() {
	unit "$1.service" '[Unit]' "${@:2}" '[Service]' 'Restart=on-failure' \
		"ExecStart=sh -c 'touch /shared/$1.ran; exec sleep 600'"
	unit "$1-peer.service" '[Service]' 'ExecStart=sleep 600'
	[ -e "$shared/worker.conf" ] || singleton worker
	mkdir -p "$units/$1.service.d" && cp "$shared/worker.conf" "$units/$1.service.d/lockd.conf"
}
unit worker.service '[Service]' 'ExecStart=true'
# hold_all NAME SERVICE...: another host holds the locks of all these services until `rival_leaves NAME`.
hold_all() {
	local services=("${@:2}")
	there lockctl lock "${services[@]/#/services/}" -- sh -c \
		'touch "$0.held"; until [ -e "$0.leave" ]; do sleep 0.1; done' "/shared/$1" &
	rival_pid=$!
	rival_holds "$1"
}
queues() { eventually waiters_are "$1" 1 || fail "$1 does not wait for the lock"; }
runs() { eventually test -e "$shared/$1.ran" || fail "$1 does not start"; }
has_left() { [ -e "$shared/$1.ran" ] || is "lockd-singleton-$1" LoadState not-found; }
stays_stopped() {
	eventually has_left "$1" || fail "$1: the holder remains"
	[ ! -e "$shared/$1.ran" ] || fail "$1 was started after systemd had stopped it"
}
# A unit whose stop lasts until /shared/NAME.end exists, and delays that of the service's holder.
blocker() {
	unit "$1-blocker.service" '[Unit]' "After=lockd-singleton-$1.service" "PartOf=$1-peer.service" '[Service]' \
		'RemainAfterExit=yes' "ExecStop=sh -c 'until [ -e /shared/$1.end ]; do sleep 0.1; done'"
}

# A stop job that reaches the service on a standby host takes the host out of the queue.
dependents=(PartOf Requires Requisite BindsTo StopPropagatedFrom)
prepare_jobs() {
	for name in "${dependents[@]}"; do worker "$name" "$name=$name-peer.service" "After=$name-peer.service"; done
	worker chain Requires=chain-peer.service
	unit chain-peer.service.d/test.conf '[Unit]' PartOf=PartOf-peer.service
	worker conflicts Conflicts=conflicts-peer.service
	worker conflicted
	unit conflicted-peer.service.d/test.conf '[Unit]' Conflicts=conflicted.service
}
check_jobs() {
	local services=("${dependents[@]}" chain conflicts conflicted) peers=("${dependents[@]/%/-peer}")
	hold_all jobs "${services[@]}"
	there systemctl start "${peers[@]}" "${services[@]}"
	for name in "${services[@]}"; do queues "$name"; done
	there systemctl stop "${peers[@]}" && there systemctl start conflicts-peer conflicted-peer
	for name in "${services[@]}"; do stays_stopped "$name"; done
	rival_leaves jobs
}

# systemd creates no job for an inactive service in these cases, so the host leaves when it gets the lock.
prepare_states() {
	worker bound BindsTo=bound-peer.service After=bound-peer.service
	worker propagated StopPropagatedFrom=propagated-peer.service
	worker unneeded StopWhenUnneeded=yes
	worker needed StopWhenUnneeded=yes
	unit unneeded.target '[Unit]' Wants=unneeded.service
	unit needed.target '[Unit]' Wants=needed.service
	worker mounted Conflicts=mnt.mount
	worker restarted BindsTo=restarted-peer.service After=restarted-peer.service StopPropagatedFrom=idle.service
	unit idle.service '[Service]' 'ExecStart=true'
}
check_states() {
	local services=(bound propagated unneeded mounted needed restarted)
	hold_all states "${services[@]}"
	there systemctl start bound propagated{,-peer} unneeded.target mounted needed.target restarted
	for name in "${services[@]}"; do queues "$name"; done
	there sh -ec 'systemctl kill bound-peer propagated-peer; systemctl stop unneeded.target; mount -t tmpfs tmpfs /mnt
		systemctl restart restarted-peer'
	eventually is bound-peer SubState dead && eventually is propagated-peer SubState dead &&
		eventually is mnt.mount SubState mounted || fail "the other units do not change their state"
	rival_leaves states
	for name in bound propagated unneeded mounted; do stays_stopped "$name"; done
	is bound-peer SubState dead || fail "the unit in BindsTo= was started again"
	runs needed && runs restarted
}

# The lock is granted after the service's stop, but before the holder's.
prepare_delayed() { worker delayed Requires=delayed-peer.service && blocker delayed; }
check_delayed() {
	hold_all delayed delayed
	there systemctl start delayed delayed-blocker && queues delayed
	there systemctl stop delayed-peer && rival_leaves delayed
	eventually is lockd-singleton-delayed MainPID 0 || fail "the holder keeps the lock, or has started the service"
	touch "$shared/delayed.end"
	[ ! -e "$shared/delayed.ran" ] && is delayed-peer SubState dead || fail "the stopped units were started again"
}

# The service's stop is queued while it starts, before the holder exists.
prepare_starting() {
	worker starting && blocker starting
	unit starting-blocker.service.d/test.conf '[Unit]' After=starting.service PartOf=starting.service
	unit starting.service.d/10-test.conf '[Service]' \
		"ExecCondition=sh -c 'until [ -e /shared/starting.go ]; do sleep 0.1; done'"
}
check_starting() {
	hold_all starting starting
	there systemctl start starting-blocker && there systemctl start --no-block starting
	eventually is starting SubState condition && there systemctl stop --no-block starting
	touch "$shared/starting.go"
	eventually is starting SubState dead || fail "the start is not skipped"
	touch "$shared/starting.end"
	stays_stopped starting && rival_leaves starting
}

# The host has become a standby by losing the lock.
prepare_recalled() { worker recalled PartOf=recalled-peer.service; }
check_recalled() {
	there systemctl start recalled recalled-peer && runs recalled && rm "$shared/recalled.ran"
	rival recalled true
	queues recalled && there lockctl recall services/recalled && rival_holds recalled
	there systemctl stop recalled-peer && stays_stopped recalled
	rival_leaves recalled
}

# A holder of version 0.2.0 has no standby unit. The next start of the service replaces it.
start_old_holder() {
	there install -D /dev/null "/run/lockd-singleton/$1.service.settings"
	there systemd-run --quiet --collect --unit="lockd-singleton-$1" -p Type=notify -p "PartOf=$1.service" \
		-p "Before=$1.service" "${@:2}" /usr/libexec/lockd/lockctl-singleton hold "$1.service" && queues "$1"
}
prepare_upgraded() { worker upgraded PartOf=upgraded-peer.service; }
check_upgraded() {
	hold_all upgraded upgraded
	start_old_holder upgraded
	there systemctl restart upgraded upgraded-peer && queues upgraded
	there systemctl stop upgraded-peer && stays_stopped upgraded
	rival_leaves upgraded
}

# A restart interrupts that replacement. The holder's job then waits for the service's stop, and so for the gate.
await_interrupted_end="sh -c 'until [ -e /shared/interrupted.end ]; do sleep 0.1; done'"
prepare_interrupted() {
	worker interrupted PartOf=interrupted-peer.service
	unit interrupted-blocker.service '[Unit]' After=interrupted.service PartOf=interrupted.service '[Service]' \
		'RemainAfterExit=yes' "ExecStop=$await_interrupted_end"
}
check_interrupted() {
	hold_all interrupted interrupted
	start_old_holder interrupted -p "ExecStop=$await_interrupted_end"
	there systemctl start interrupted-peer interrupted-blocker && there systemctl start --no-block interrupted
	eventually is lockd-singleton-interrupted SubState stop || fail "the gate does not stop the old holder"
	there systemctl restart --no-block interrupted lockd-singleton-interrupted
	touch "$shared/interrupted.end"
	eventually is lockd-standby-interrupted ActiveState active || fail "the old holder is not replaced"
	eventually is interrupted SubState dead && queues interrupted
	there systemctl stop interrupted-peer && stays_stopped interrupted
	rival_leaves interrupted
}

# cleanup_worker NAME TTL: its processes ignore SIGTERM. Its cleanup has two commands, and the first one lasts until
# /shared/NAME.end exists. The process that waits for that file has a session of its own.
cleanup_worker() {
	printf '%s\n' 'trap "" TERM' 'setsid tail -f "$0" &' 'touch "/shared/$1.ran"' 'exec tail -f "$0"' >"$shared/$1.work"
	printf '%s\n' 'touch "/shared/$1.began"' 'until [ -e "/shared/$1.end" ]; do sleep 0.1; done' >"$shared/cleanup"
	unit "$1.service" '[Service]' 'KillMode=process' "ExecStart=sh /shared/$1.work $1" \
		"ExecStopPost=setsid --fork --wait sh /shared/cleanup $1" "ExecStopPost=touch /shared/$1.cleaned"
	singleton "$1" --ttl "$2"
}
# A start that is skipped on a busy machine would run the cleanup, too.
start_cleanup_worker() {
	touch "$shared/$1.end"
	there systemctl start "$1" && runs "$1"
	rm -f "$shared/$1".{end,began,cleaned}
}
is_dead() { ! there pgrep -fx "tail -f /shared/$1.work"; }
was_killed() { there journalctl -q --grep "singleton: killed $1.service"; }
cleanup_begins() {
	eventually is_dead "$1" && eventually was_killed "$1" || fail "$1: the service is not killed"
	eventually test -e "$shared/$1.began" || fail "$1: the cleanup does not begin"
}
cleanup_ends() {
	touch "$shared/$1.end"
	eventually test -e "$shared/$1.cleaned" || fail "$1: the cleanup was killed"
}

prepare_killed() { cleanup_worker killed 30s; }
check_killed() {
	start_cleanup_worker killed
	there systemctl kill --signal=KILL lockd-singleton-killed
	cleanup_begins killed && cleanup_ends killed
}

prepare_revoked() { cleanup_worker revoked 30s; }
check_revoked() {
	start_cleanup_worker revoked
	there lockctl revoke --now services/revoked >/dev/null
	cleanup_begins revoked && cleanup_ends revoked
}

# The cleanup is already running when the watchdog kills the process that systemd has left behind.
prepare_cleaning() { cleanup_worker cleaning 30s; }
check_cleaning() {
	start_cleanup_worker cleaning
	there systemctl kill --kill-whom=main --signal=KILL cleaning
	eventually test -e "$shared/cleaning.began" || fail "cleaning: the cleanup does not begin"
	there systemctl kill --signal=KILL lockd-singleton-cleaning
	cleanup_begins cleaning && cleanup_ends cleaning
}

# While the lease is renewed, the lock is not released before the cleanup has ended.
prepare_kept() { cleanup_worker kept 30s; }
check_kept() {
	start_cleanup_worker kept
	rival kept test -e /shared/kept.cleaned
	queues kept && there /usr/libexec/lockd/lockctl-singleton fence kept.service 2>/dev/null
	eventually is_dead kept && sleep 1 && cleanup_ends kept
	rival_holds kept
	rival_leaves kept || fail "the lock was released during the cleanup"
}

# The remedy in the refusal works as printed.
prepare_confined() {
	unit confined.service '[Service]' 'ExecStart=sleep 600' 'Restart=on-failure' 'TemporaryFileSystem=/:ro' \
		'BindReadOnlyPaths=/usr /bin /lib'
	there lockctl singleton confined >"$shared/out" 2>"$shared/err" && fail "a service that cannot start is accepted"
	expect_text "$shared/err" 'TemporaryFileSystem= on / .*add these settings'
	sed 's/.*to the service: //; s/ /\n/g' "$shared/err" >>"$units/confined.service"
	there systemctl daemon-reload && singleton confined

	unit early.service '[Unit]' 'Before=early\x2d1.target' '[Service]' 'ExecStart=true'
	unit 'early\x2d1.target' '[Unit]' 'Before=network.target'
	there lockctl singleton early >"$shared/out" 2>"$shared/err" && fail "a service with an ordering cycle is accepted"
	expect_text "$shared/err" 'ordered before network.target'
}
check_confined() {
	there systemctl start confined && eventually is confined SubState running || fail "the remedy does not work"
}

# The remaining checks affect the whole host or need its processor, so they run one at a time.

prepare_isolate() {
	worker active && worker wanted && worker unwanted && worker ignoring IgnoreOnIsolate=yes && worker stopped
	unit isolated.target '[Unit]' AllowIsolate=yes 'Wants=basic.target lockd.service active.service wanted.service'
}
check_isolate() {
	local pid
	hold_all isolate wanted unwanted ignoring
	there systemctl start active stopped wanted unwanted ignoring && runs active && runs stopped
	queues wanted && queues unwanted && queues ignoring
	rm "$shared/stopped.ran" && pid=$(value active MainPID)
	there systemctl isolate isolated.target && stays_stopped unwanted && stays_stopped stopped
	rival_leaves isolate && runs wanted && runs ignoring
	is active MainPID "$pid" || fail "isolating a target that wants the service has stopped it"
}

# The start timeout is no longer than the usual wait for the lock, so the gate may wait for only a quarter of it. The
# check adds up the sleeps that the gate requests, because a busy machine can only reduce their number.
prepare_hasty() {
	worker hasty && unit hasty.service.d/test.conf '[Service]' TimeoutStartSec=1s Restart=no
	sed -i 's|^ExecCondition=+:|&strace -D -o /shared/hasty.trace -e trace=/^p?poll |' "$units/hasty.service.d/lockd.conf"
}
check_hasty() {
	local slept_ms
	hold_all hasty hasty
	: >"$shared/hasty.trace"
	there systemctl start hasty || is hasty Result timeout || fail "the start fails on a standby host"
	slept_ms=$(awk -F '[,=]' '/^poll\(NULL/ {ms += $3} /^ppoll\(NULL/ {ms += $4 * 1000 + $6 / 1e6} END {print ms + 0}' \
		"$shared/hasty.trace")
	[ "$slept_ms" -le 250 ] || fail "the gate waits for $slept_ms ms, although the start timeout is 1 s"
	if is hasty Result timeout; then
		[ -z "${LOCKD_TEST_TIMING:-}" ] || fail "the start times out on a standby host"
		echo "skipped: a start within 1 s on a standby host, because the machine is too busy"
	else
		[ "$slept_ms" -gt 0 ] || fail "the trace does not show the gate's wait"
	fi
	rival_leaves hasty
}

# The service is killed even if neither the holder nor systemd runs. Its cleanup follows later.
prepare_frozen() { cleanup_worker frozen 3s; }
check_frozen() {
	local init survives=0
	init=$(pgrep -P "${nspawn[1]}" | tail -n 1)
	start_cleanup_worker frozen
	there systemctl kill --signal=STOP lockd-singleton-frozen && freeze "$init"
	eventually is_dead frozen || survives=1
	thaw "$init"
	[ $survives = 0 ] || fail "the kill waits for systemd"
	cleanup_begins frozen && cleanup_ends frozen
	there systemctl kill --signal=KILL lockd-singleton-frozen && there systemctl stop frozen
}

# The lock is also kept while systemd does not answer between two commands of the cleanup.
prepare_stalled() { cleanup_worker stalled 30s; }
check_stalled() {
	local init
	init=$(pgrep -P "${nspawn[1]}" | tail -n 1)
	start_cleanup_worker stalled
	rival stalled test -e /shared/stalled.cleaned
	queues stalled && there /usr/libexec/lockd/lockctl-singleton fence stalled.service 2>/dev/null
	eventually test -e "$shared/stalled.began" && sleep 1 || fail "stalled: the cleanup does not begin"
	freeze "$init" && touch "$shared/stalled.end" && sleep 2
	thaw "$init"
	rival_holds stalled
	rival_leaves stalled || fail "the lock was released because systemd did not answer during the cleanup"
	there systemctl stop stalled
}

prepare_shutdown() { worker late && blocker late; }
check_shutdown() {
	hold_all shutdown late
	there systemctl start late late-blocker && queues late
	there systemctl start --no-block --job-mode=replace-irreversibly poweroff.target && rival_leaves shutdown
	eventually is lockd-singleton-late MainPID 0 && [ ! -e "$shared/late.ran" ] ||
		fail "the service was started during the shutdown"
}

prepare_hasty && prepare_isolate && prepare_frozen && prepare_stalled && prepare_shutdown
run_checks jobs states delayed starting recalled upgraded interrupted killed revoked cleaning kept confined
for check in hasty frozen stalled isolate shutdown; do ("check_$check") || report; done
echo ok

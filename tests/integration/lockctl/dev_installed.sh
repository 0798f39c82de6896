#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# dev_installed.sh BUILD: tests an installed `lockctl dev` without a command. It uses the default ports, so the test has
# a private network.
. "$(dirname "$0")/../harness/doc_commands.bash"
build=$(realpath "$1")
doc_isolate "$(realpath "$0")" "$build"
doc_install "$build"
mkdir temporary
export TMPDIR=$work/temporary

is_clean() { [ -z "$(ls -A temporary)" ] && ! grep -qsxE 'lockd|lockd-web|lockd-redis' /proc/[0-9]*/comm; }

# refuses PATTERN: lockctl dev fails with this message.
refuses() {
	timeout "$patience" lockctl dev >out 2>&1
	[ $? = 70 ] && grep -q "$1" out || fail "no refusal with '$1'"
}

lockctl dev >addresses 2>dev.log &
dev=$!
doc_await 'dev: ready' dev.log
diff - addresses >out <<'END' || fail "the addresses"
export LOCKD_ENDPOINTS=127.0.0.1:7600
export LOCKD_GATEWAYS=http://127.0.0.1:7680
export LOCKD_REDIS_URL=redis://127.0.0.1:7379
export LOCKD_REDIS_SENTINELS=127.0.0.1:7379
export LOCKD_TLS_CA=off
END
refuses 'lockd needs 127.0.0.1:7600; .*lockctl dev -- COMMAND'
timeout "$patience" lockctl dev -- lockctl lock a -- true >out 2>&1 || fail "a run with free ports beside it"
timeout "$patience" lockctl lock a -- true >out 2>&1 || fail "a lock at the default address"
kill $dev
wait $dev || fail "status $? after SIGTERM"
is_clean || fail "something remains after SIGTERM"
! grep warning dev.log || fail "a warning without a configuration"

mkdir -p configured/lockd && echo 'endpoints = 127.0.0.2:7600' >configured/lockd/lockctl.conf
XDG_CONFIG_HOME=$PWD/configured lockctl dev >addresses 2>configured.log &
dev=$!
doc_await 'dev: ready' configured.log
grep -q 'warning: your clients are configured for 127.0.0.2:7600' configured.log || fail "no warning of the other cluster"
kill $dev
wait $dev

for occupied in lockd-web:7680 lockd-redis:7379; do
	lockd-web --listen "127.0.0.1:${occupied#*:}" 2>"$occupied.log" &
	other=$!
	doc_await 'listening on' "$occupied.log"
	refuses "${occupied%:*} needs 127.0.0.1:${occupied#*:}; "
	kill $other
	wait $other
	is_clean || fail "something remains after a failed start"
done

rm /usr/local/bin/lockd-redis
refuses 'lockd-redis is not installed as /usr/local/bin/lockd-redis; install the package lockd-redis'
is_clean || fail "something remains without lockd-redis"
echo ok

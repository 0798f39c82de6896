#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# redis_manual.sh BUILD SOURCE: runs the code blocks of docs/REDIS.md with the installed programs, and kills a gateway
# under the page's Sentinel client. Also checks that lockd-redis(1) names every option and command.
. "$(dirname "$0")/../harness/doc_commands.bash"
build=$(realpath "$1") source=$(realpath "$2")
python=${LOCKD_TEST_REDIS_PYTHON:-/usr/bin/python3}
"$python" -c 'import redis' 2>/dev/null || { echo "skipped: needs python3-redis"; exit 77; }
doc_isolate "$(realpath "$0")" "$build" "$source"
doc_install "$build"

page=$source/docs/man/lockd-redis.1.scd
options=$(lockd-redis --help | grep -oE -- '--[a-z]+(-[a-z]+)*') || fail "--help lists no options"
commands=$(grep -hoP '^\t\{"\K[a-z.]+(?=", \w+, \d)' "$source"/gateways/redis/commands/*.c) || fail "no command tables"
for word in $options ${commands^^}; do
	grep -qE -- "\*${word}[* ]" "$page" || fail "lockd-redis(1) lacks $word"
done

/usr/bin/python3 "$source/tests/integration/manual/procedures.py" extract . "$source/docs/REDIS.md"
move='REDIS/Move a redis-py program' failover='REDIS/Fail over between gateways'
fencing='REDIS/What Redis clients still lack'
# tests/redis/clients/manual.py runs the two blocks for Node.js.
[ "$(find REDIS -type f | wc -l)" = 7 ] || fail "the page has a block that this test does not run"

# start BLOCK: runs a block in this shell, which then has its background jobs.
start() {
	# shellcheck disable=SC1090 # The block comes from the page.
	. "$1" >>started.log 2>&1 || fail "$1"
}
run_python() { cat "$@" | timeout 100 "$python" - >out 2>&1 || fail "$*"; }

start "$move.1"
doc_await 'dev: ready' started.log
run_python "$move.2" "$fencing.1" "$fencing.1"
grep -q 'redis/0/nightly' out || fail "lockctl does not show the lock"
mapfile -t tokens < <(sed -n 's/^fencing token //p' out)
[ "${#tokens[@]}" = 2 ] && [ "${tokens[1]}" -gt "${tokens[0]}" ] || fail "the fencing tokens do not increase"

start "$failover.1"
for i in 1 2; do doc_await 'listening on' lockd-redis-$i.log; done
first_gateway=$(jobs -p %-)
cat >kill_gateway.py <<END
import os, signal, time

lock = locks.lock("nightly", timeout=600)
assert lock.acquire(blocking=False)
assert gateways.discover_master("mymaster") == ("127.0.0.1", 7380)
os.kill($first_gateway, signal.SIGKILL)
while os.path.exists("/proc/$first_gateway"):
    time.sleep(0.02)
assert not locks.lock("nightly", timeout=600).acquire(blocking=False)
assert gateways.discover_master("mymaster") == ("127.0.0.1", 7381)
lock.extend(10)
lock.release()
END
run_python "$move.2" "$failover.2" kill_gateway.py "$fencing.1"
echo ok

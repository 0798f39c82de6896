#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# recipes.sh BUILD SOURCE: runs the examples of CONCEPTS, LANGUAGES and each page in docs/recipes against a single node,
# and checks that the output is as the page describes.
. "$(dirname "$0")/../harness/doc_commands.bash"
build=$(realpath "$1") source=$(realpath "$2")
doc_isolate "$(realpath "$0")" "$build" "$source"
doc_install "$build"

/usr/local/sbin/lockd 2>lockd.log &
node=$!
lockctl lock ready --wait $patience -- true || fail "no cluster"
ln -s "$source/examples" examples

# follow PAGE [EDIT]: runs the page's commands in order, and writes their output to ./out. The sed script EDIT replaces
# the commands that stand for the user's work.
follow() {
	doc_commands "$source/docs/recipes/$1.md" | sed "${2:-}" >"$1.typed"
	[ "$(grep -c . "$1.typed")" -ge 3 ] || fail "$1 shows no commands"
	echo wait >>"$1.typed"
	timeout $patience bash -e -o pipefail "$1.typed" >out 2>&1 </dev/null || fail "a command of $1 ends with $?"
	told=" $1"
}
# says N PATTERN: exactly N lines of the output must match PATTERN.
says() {
	local n
	n=$(grep -cE -- "$2" out)
	[ "$n" -eq "$1" ] || fail "$told: $n times instead of $1: $2"
}
# await_state LOCK PATTERN
await_state() {
	timeout $patience sh -c 'until lockctl why "$0" 2>&1 | grep -q "$1"; do sleep 0.1; done' "$@" ||
		fail "$1 is never '$2'"
}

# ./job FILE works until FILE.done exists. After SIGTERM, it needs longer to save than any default allows.
cat >job <<'end'
#!/bin/sh
trap 'sleep 6; echo saved >>$1; exit 1' TERM
echo started >>$1
until [ -e $1.done ]; do sleep 0.1; done
echo finished >>$1
end
chmod +x job

told=CONCEPTS
doc_commands "$source/docs/CONCEPTS.md" >concepts.typed
timeout $patience bash -e concepts.typed >out 2>concepts.log </dev/null || fail "a command of CONCEPTS ends with $?"
[ "$(head -n 5 out | xargs)" = 'begin end begin end independent' ] || fail "CONCEPTS: the order of the jobs"
says 1 billing
says 3 '^[0-9]+$' # two tokens of orders, and one of migration
grep -m 2 -E '^[0-9]+$' out | sort -ncu || fail "CONCEPTS: the tokens do not grow"
says 1 '10\.0\.0\.1:80'
lockctl lock website migration --try -- true || fail "CONCEPTS: a lease is still held"

if [ -z "$sanitize" ]; then # Python cannot load a library with a sanitizer.
	awk '/^```$/ {on = 0} on; /^```python$/ {on = 1}' "$source/docs/LANGUAGES.md" >example.py
	PYTHONPATH=$source/sdk/python timeout $patience python3 -B example.py >out 2>languages.log ||
		fail "the program of LANGUAGES ends with $?"
	diff - <(sed -E 's/[0-9]{10,}/TOKEN/g' out) <<-'end' || fail "the output of LANGUAGES"
		writing with token TOKEN
		leading
		busy
		batch 0
		batch 1
		batch 2
		reading
		using 2 of 5 permits
		transferring with {'accounts/42': TOKEN, 'accounts/7': TOKEN}
		a sends invoices
		b skips
	end
fi

follow nightly
says 1 '^made on '
says 1 ' granted '
says 1 ' cooldown-end '
says 2 '^(vacuuming|the table is free)$'

# The line of the crontab, on two hosts: the job survives an outage, and the second host repeats it after a stop.
line=$(sed -n 's|^0 3 [* ]*\(.*\)/usr/local/bin/report|\1./job night|p' "$source/docs/recipes/nightly.md")
options=$(sed -n 's/^JOB_OPTIONS=//p' "$source/docs/recipes/nightly.md")
JOB_OPTIONS=$options sh -c "$line" 2>>night.log &
doc_await started night
JOB_OPTIONS=$options sh -c "$line" 2>>night.log &
await_state nightly/report 'in the queue'
kill -STOP $node; sleep 11; kill -CONT $node
lockctl recall nightly/report --timeout $patience || fail "nightly: an outage ends the job"
doc_await saved night
touch night.done
wait $!
[ "$(xargs <night)" = 'started saved started finished' ] || fail "nightly: the job has only $(xargs <night)"

follow active
[ "$(grep -m 2 'host serves$' out | xargs)" = 'first host serves second host serves' ] || fail "active: no failover"
says 1 '^no host serves$'
says 1 '^\{"name":"db/primary","leading":true,.*"10\.0\.0\.1:5432"'
says 1 '^\{"name":"db/primary","leading":false,.*"10\.0\.0\.2:5432"'

# The service saves its data before the maintenance, whose lease then expires during the work.
cat >maintain <<'end'
lockctl lease renew db/primary "$(tail -n 1 tokens)" --ttl 3s
while lockctl leader db/primary | grep maintenance; do sleep 0.5; done
lockctl why db/primary
xargs <service
end
follow active '/first host/s/exec sleep 600/exec .\/job service/
	/^lockctl lease acquire/i until [ "$(grep -c started service)" = 2 ]; do sleep 0.1; done
	s/echo "no host serves"/sh -e maintain/'
says 1 '^db/primary is in cooldown or lock-delay'
says 1 '^started saved started saved$'
lockctl lock db/primary --wait $patience -- true || fail "active: the maintenance does not end"

# The maintenance also works while no candidate runs.
follow active '/^lockctl lease acquire/,/^lockctl lease release/!d'
says 1 '^no host serves$'

follow workers
says 1 '^convert has 3 of 3 permits taken$'
says 2 'in the queue'
says 5 '^end '
says 1 '^exports has 56 of 60 permits taken$'

# No job is dropped in an outage.
follow workers "s/sleep 2;/sleep 12;/; s/^lockctl why convert/kill -STOP $node; sleep 11; kill -CONT $node/; /^wait/q"
says 5 '^end '

follow rolling-restart
says 3 ' is healthy$'
[ "$(sed -n 'n;p' out | grep -c healthy)" -eq 3 ] || fail "two hosts at once"

# The first restart fails.
follow rolling-restart 's/^sleep 0.3/if mkdir failed 2>\/dev\/null; then false; fi/' &
await_state fleet/web lock-delay
says 1 ' restarts$'
says 1 '^web. has failed$'
lockctl wake fleet/web && wait $! || fail "the rollout does not continue"
says 2 ' is healthy$'

# With two permits, the third host does not take the permit that the second host releases after the failure.
follow rolling-restart 's/lease acquire/& --permits 1\/2/
	s/^sleep 0.3/if mkdir failed2 2>\/dev\/null; then false; fi; until [ -e halted ]; do sleep 0.1; done/' &
await_state fleet/web lock-delay
touch halted
await_state fleet/web '^fleet/web is in cooldown'
[ "$(grep -c ' restarts$' out)" -le 2 ] || fail "the rollout continues after a failure"
lockctl history fleet/web | { ! grep expired; } || fail "the rollout halts only after the TTL"
lockctl wake fleet/web && wait $! || fail "the rollout does not continue"

follow fenced-writer
says 1 '^exit status 79$'
says 1 '^10$'

# The writer is killed in the middle of its output.
follow fenced-writer '/echo 10/{s/echo 10/{ printf 2; kill -KILL $$; }/; s/$/ || true/}'
says 1 '^10$'

follow leader-upgrade
says 2 '^leading with token '
[ "$(grep '^leading' out | sort -u | wc -l)" -eq 1 ] || fail "the successor has another token"
says 1 ' granted '

# The recipes that need several hosts and large packages have their tests in tests/services.
for page in "$source"/docs/recipes/*.md; do
	page=$(basename "$page" .md)
	[ "$page" != ci-pipeline ] || continue # needs an issuer; see tests/gateways
	[ "$page" != singleton ] || continue # needs systemd; see tests/integration/singleton
	[ "$page" != switch ] || continue    # needs Redis; see tests/redis/clients
	[ "$page" = README ] || [ -e "$page.typed" ] || [ -e "$source/tests/services/${page//-/_}.py" ] ||
		fail "$page.md was not followed"
done
echo ok

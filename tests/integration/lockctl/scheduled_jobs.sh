#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# scheduled_jobs.sh BUILD: checks `lockctl lock` as cron and containers use it. With --once-per, a job runs on only one
# host, no matter how it ends. The command's name can contain any bytes, and lockctl can be process 1.
# shellcheck source=tests/integration/harness/test.bash
. "$(dirname "$0")/../harness/test.bash"
cluster_begin "$1" 1
node_start 1
eventually "$lockctl" lock ready --shared -- true || fail "the cluster does not start"

has_waiters() { "$lockctl" show "$1" --json | jq -e ".waiting == $2"; }

# tick NAME STATUS OPTION...: three hosts start the job together. It exits with STATUS when the file NAME.end exists.
tick() {
	local name=$1 status=$2
	hosts=()
	"$lockctl" lock "$name" >/dev/null &
	local blocker=$!
	eventually has_waiters "$name" 0 || fail "$name is not held"
	for _ in 1 2 3; do
		"$lockctl" lock "$name" "${@:3}" -q -- sh -c 'echo run >>"$0"; until [ -e "$0.end" ]; do sleep 0.05; done; exit $1' \
			"$folder/$name" "$status" &
		hosts+=($!)
	done
	eventually has_waiters "$name" 3 || fail "the hosts do not wait for $name"
	kill $blocker
	eventually test -s "$folder/$name" || fail "$name does not run"
}
hosts_exited() { ! ps -p "${hosts[*]}"; }
ran_once() {
	eventually hosts_exited
	[ "$(cat "$folder/$1")" = run ] || fail "the job $1 ran $(wc -l <"$folder/$1") times"
}

tick stuck 0 --once-per 1h --max-hold 500ms
ran_once stuck
tick recalled 0 --once-per 1h
expect_exit 0 "$lockctl" recall recalled
ran_once recalled
tick slow 0 --once-per 100ms
sleep 0.2
touch "$folder/slow.end"
ran_once slow
expect_exit 0 "$lockctl" lock slow --wait $patience -- true
# The job's own exit status 79 does not mean that the lease was lost.
tick own-status 79 --once-per 1h
touch "$folder/own-status.end"
ran_once own-status

# A waiter runs the job after the lock-delay of a holder that has died.
die_holding delayed --once-per 1h --delay 1s
expect_exit 0 "$lockctl" lock delayed --once-per 1h --delay 1s -- true
expect_exit 75 "$lockctl" lock delayed --once-per 1h --delay 1s -- true

for name in $'caf\xe9' $'two\nlines'; do
	ln -s "$(command -v sh)" "$folder/$name"
	PATH=$folder:$PATH expect_exit 0 "$lockctl" lock bytes -- "$name" -c '"$0" show bytes --json' "$lockctl"
	expect_text "$folder/out" 'caf\\\\xe9|two\\\\x0alines'
done

if unshare --pid --fork --mount-proc true 2>/dev/null; then
	# The orphan's entry in /proc exists until its parent reaps it.
	expect_exit 7 timeout -s KILL $patience unshare --pid --kill-child --mount-proc "$lockctl" lock init -- \
		sh -c 'orphan=$(sh -c "sleep 0.1 & echo \$!"); while [ -e /proc/$orphan ]; do sleep 0.05; done; exit 7'
else
	echo "skipped: reaping as process 1 needs a PID namespace"
fi
echo ok

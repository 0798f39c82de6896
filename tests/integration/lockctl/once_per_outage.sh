#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# once_per_outage.sh BUILD: a job with --once-per ends while the cluster is unreachable. It does not run again, or
# lockctl reports that it may.
# shellcheck source=tests/integration/harness/test.bash
. "$(dirname "$0")/../harness/test.bash"
cluster_begin "$1" 1
node_start 1
eventually "$lockctl" lock ready --shared -- true || fail "the cluster does not start"

declare -A pid
# start NAME OPTION...: starts a job that ends when the file "end" exists.
start() {
	# shellcheck disable=SC2016 # The job's shell expands the variables.
	"$lockctl" lock "$1" --once-per 1h "${@:2}" -- sh -c 'echo run >>"$0"; until [ -e "$1" ]; do sleep 0.05; done' \
		"$folder/$1" "$folder/end" 2>"$folder/$1.err" &
	pid[$1]=$!
	eventually test -s "$folder/$1" || fail "$1 does not run: $(cat "$folder/$1.err")"
}
exits() {
	wait "${pid[$1]}" 2>/dev/null
	local status=$?
	[ $status = "$2" ] || fail "$1 exits with $status instead of $2: $(cat "$folder/$1.err")"
}
is_retrying() { eventually grep -q 'has not confirmed the cooldown' "$folder/$1.err" || fail "$1 does not retry"; }
is_skipped() { expect_exit 75 "$lockctl" lock "$1" --once-per 1h "${@:2}" -- true; }
is_free() {
	"$lockctl" show "$1"
	[ $? = 1 ]
}

start short --ttl 5m
start long --ttl 8s
start impatient --ttl 8s --timeout 1s
start terminated --ttl 5m
start killed --ttl 8s --delay 1h --try
for name in expired overtaken; do start $name --ttl 8s; done
start delayed --ttl 8s --delay 5s
node_kill 1
touch "$folder/end"
for name in short long terminated killed expired overtaken delayed; do is_retrying $name; done

kill -TERM "${pid[terminated]}"
exits terminated 143
expect_text "$folder/terminated.err" 'another host may run the job again'
kill -KILL "${pid[killed]}"
exits killed 137
# This process gives up when its lease ends, so the outage has then outlasted the TTL.
exits impatient 69
expect_text "$folder/impatient.err" 'another host may run the job again'

# These processes stay cut off until their sessions have expired on the cluster.
freeze "${pid[expired]}" "${pid[overtaken]}" "${pid[delayed]}"
node_start 1
for name in short long; do
	exits $name 0
	is_skipped $name
done
for name in delayed expired overtaken killed; do
	eventually is_free $name || fail "the session that holds $name does not expire"
	[ $name != delayed ] || thaw "${pid[delayed]}"
done
is_skipped killed --delay 1h --try
expect_exit 0 "$lockctl" lock overtaken --once-per 1h -- true
thaw "${pid[expired]}" "${pid[overtaken]}"
exits expired 0
is_skipped expired
exits delayed 0
is_skipped delayed --delay 5s
exits overtaken 69
expect_text "$folder/overtaken.err" 'the job may have run twice'
echo ok

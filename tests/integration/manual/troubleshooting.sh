#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# troubleshooting.sh BUILD SOURCE: provokes ordinary incidents, and runs the commands of TROUBLESHOOTING as printed. Their
# output must name the cause, in the words that the page quotes.
. "$(dirname "$0")/../harness/tls_node.bash"
source=$(realpath "$2")
page=$source/docs/TROUBLESHOOTING.md
cluster_begin "$(realpath "$1")" 3
cd "$folder" || exit 1
PATH=$bin/cli:$PATH
name=jobs/nightly

# shellcheck disable=SC2317 # The page calls it.
journalctl() { cat node?.log; }

section() { awk -v heading="## $symptom" '/^## / {on = $0 == heading} on' "$page"; }

output_has() {
	local pattern
	eval "$(section | awk '/^```$/ {on = 0} on; /^```sh$/ {on = 1}')" >seen 2>&1
	cat job.err >>seen
	for pattern; do grep -qE -- "$pattern" seen || return; done
}

# explains INCIDENT PATTERN…: each pattern is in the section $symptom, and in the output of its commands or of the job.
explains() {
	local incident=$1 pattern
	shift
	eventually output_has "$@" || fail "$incident: the output lacks one of: $*"$'\n'"$(cat seen)"
	printf '== %s\n%s\n' "$incident" "$(cat seen)"
	for pattern; do section | grep -qE -- "$pattern" || fail "$incident: the page does not quote '$pattern'"; done
	: >job.err
}

start_job() {
	rm -f started
	lockctl lock $name "$@" -- sh -c 'lockctl set-value "step 3 of 7" && touch started; exec sleep 600' 2>>job.err &
	job=$!
	eventually test -e started || fail "the job does not start: $(cat job.err)"
}

await_free_lock() { expect_exit 0 lockctl lock $name --wait $patience -- true; }

for i in 1 2 3; do node_start $i; done
eventually lockctl health || fail "the cluster does not start"

symptom='A job lost its lock'
start_job --ttl 5s
freeze $job
await_free_lock
thaw $job
expect_exit 79 wait $job
! grep -E 'stopping.*no (quorum|connection)' job.err || fail "a paused holder blames the cluster"
explains 'a paused holder' 'this process did not run for [0-9]+\.[0-9] s' 'event=expired.*connection=open'

die_holding $name
await_free_lock
explains 'a killed holder' 'event=expired.*connection=closed'

token=$(lockctl lease acquire $name --ttl 10m)
expect_exit 0 lockctl why $name
! grep 'connection closed' out || fail "a lease by name appears as disconnected"
lockctl lease run $name "$token" -- sh -c 'touch leased; exec sleep 600' 2>>job.err &
job=$!
eventually test -e leased || fail "the step does not start: $(cat job.err)"
expect_exit 0 lockctl lease release $name "$token"
expect_exit 79 wait $job
explains 'a release by another process' 'released or revoked by another process' 'lockctl history'

freeze "${node_pid[3]}"
sleep 2
thaw "${node_pid[3]}"
explains 'a paused node' 'this process was paused or starved'

symptom='A job waits'
# shellcheck disable=SC2016 # The command's shell expands it.
expect_exit 137 lockctl lock $name --ttl 10m -- sh -c 'kill -KILL $PPID'
explains 'a killed holder with a long TTL' 'connection closed'
expect_exit 0 lockctl revoke --now $name

start_job --ttl 10m
lockctl lock $name --once-per 1h --wait 10m -- true 2>/dev/null &
waiter=$!
eventually sh -c "lockctl show $name --json | jq -e '.waiting == 1'" || fail "the second job does not wait"
explains 'a hung holder' 'is held for' 'held by .* pid [0-9]+' 'value: step 3 of 7' 'in the queue: .*, waiting'
! grep 'connection closed' seen || fail "a live holder appears as disconnected"
symptom='Force unlock a stuck lock' output_has
expect_exit 79 wait $job
symptom='A job lost its lock' explains 'a revocation' 'the lock was revoked' 'event=audit'
expect_exit 0 wait $waiter
explains 'a cooldown' 'in cooldown or lock-delay'
expect_exit 0 lockctl wake $name

nest() {
	LD_LIBRARY_PATH=$bin/client-lib PYTHONPATH=$source/sdk/python exec python3 -B - "$@" <<-'END'
		import lockd, sys, time
		with lockd.Client() as client, client.lock(sys.argv[1], ttl=60):
		    while not client.holder(sys.argv[2]):
		        time.sleep(0.05)
		    with client.lock(sys.argv[2], ttl=60):
		        pass
	END
}
nest $name jobs/report 2>first.err &
first=$!
nest jobs/report $name 2>second.err &
second=$!
explains 'a deadlock' 'possible deadlock'
expect_exit 0 lockctl revoke --now $name
wait $first $second

symptom='Access is denied'
expect_exit 0 lockctl rule set anybody all
expect_exit 0 lockctl rule set anybody see,admin jobs/
lockctl lock $name -- true 2>>job.err
explains 'a missing permission' 'permission denied by the access rules' 'anybody may not lock .* rules for jobs/'
expect_exit 0 lockctl rule set anybody all jobs/

symptom='A resource limit has been reached'
expect_exit 0 lockctl rule set anybody all --limit locks=1
lockctl lock $name -- lockctl lock jobs/other -- true 2>>job.err
explains 'a full quota' 'a resource limit has been reached'
expect_text seen 'anybody .* 1 '
expect_exit 0 lockctl rule set anybody all --limit locks=1000

symptom='No lock is granted, or a node is down'
expect_exit 0 lockctl backup backup
node_kill 3
eventually lockctl ls
explains 'a node is down' 'degraded: 2 of 3' 'node 3 is unreachable'

symptom='One client cannot connect'
LOCKD_ENDPOINTS=127.0.0.1:${client_port[3]} explains 'a wrong endpoint' 'cannot connect: Connection refused'
LOCKD_ENDPOINTS=127.0.0.1:${peer_port[1]} explains 'the peer port as endpoint' 'check that this is a lockd client port'

start_job --ttl 8s
node_kill 2
expect_exit 79 wait $job
expect_text job.err 'stopping sh .*no quorum'
: >job.err
symptom='No lock is granted, or a node is down'
explains 'a lost quorum' 'no quorum: 1 of 3 voters is up'

node_kill 1
rm -r node1
peers_are 1
endpoints_are 1
expect_exit 0 "$bin/lockd/lockd" restore backup --data node1 --node 1 "${peer_flags[@]}" --yes
node_start 1
eventually lockctl ls
explains 'a restore' 'grants no locks during the waiting period'
symptom='A job waits' explains 'a waiter after a restore' 'waiting period after a recovery'

symptom='One client cannot connect'
require_tls
LOCKD_TLS_CA='' LOCKD_TLS_CERT='' LOCKD_TLS_KEY='' explains 'no TLS settings' 'this node requires TLS'
expect_exit 0 env LD_PRELOAD="$bin/tests/integration/libshifted_clock.so" CLOCK_SHIFT_S=$((-3 * 86400)) \
	lockctl cert user bob --days 1 --dir certs
export LOCKD_TLS_CERT=certs/users/bob/user.crt LOCKD_TLS_KEY=certs/users/bob/user.key
explains 'an expired certificate' 'our certificate, which has expired'

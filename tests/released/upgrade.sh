#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# upgrade.sh BUILD: a rolling upgrade of three nodes from the latest release keeps all state, while clients, packages
# and gateways of both versions compete for a lock: no request fails, no lock is lost, and no fencing token decreases.
# The mixed cluster serves under a leader of each version, and one node is downgraded again.
. "$(dirname "$0")/state.bash"
. "$(dirname "$0")/../web/web.bash"
cluster_begin "$1" 3
use_programs
extract_source "$folder/source" sdk/python
flags=(--groups 3 --checkpoint-log-entries 64 --trailing-log-entries 16) # a restarted node needs snapshots
workers=() holders=()

# work COMMAND…: runs a client until the file `working` is removed.
work() {
	"$@" >>"$folder/work" 2>&1 &
	workers+=($!)
}

# take_leases LOCKCTL: appends a line to $folder/turns under each lease.
take_leases() {
	local token
	while [ -e "$folder/working" ]; do
		token=$("$1" lease acquire 'contended/{g1}' --ttl 1m --wait $patience --timeout $patience) || return
		echo "$token $1" >>"$folder/turns"
		"$1" lease renew 'contended/{g1}' "$token" --timeout $patience || return
		"$1" lease release 'contended/{g1}' "$token" --timeout $patience || return
		sleep 0.1
	done
}

# take_over_http SOURCE GATEWAY_BUILD: the same with the Python package of SOURCE. It also sets a cooldown.
# shellcheck disable=SC2154 # web_start sets $url.
take_over_http() {
	LD_LIBRARY_PATH=$2/client-lib bin=$2 web_start --allow-writes --timeout 20s
	mv "$folder/web.log" "$folder/web${#workers[@]}.log"
	work env "PYTHONPATH=$1/sdk/python" python3 -B -c 'import lockd, os, sys, time
url, folder = sys.argv[1:]
with lockd.Client(url) as client:
    while os.path.exists(f"{folder}/working"):
        with client.lock("contended/{g1}", ttl=60) as guard, open(f"{folder}/turns", "a") as turns:
            print(guard.token, url, file=turns)
        with client.lock(f"once/{guard.token}", once_per=3600):
            time.sleep(0.1)
        try:
            with client.lock(f"once/{guard.token}", once_per=3600):
                sys.exit("the job ran twice")
        except lockd.Skipped:
            pass' "$url" "$folder"
}

all_caught_up() { lockctl cluster members --json | jq -e '[.members[] | select(.caught_up and .fit)] | length == 3'; }

# lead NODE: under this leader, the cluster has its state and grants a lock, and every node applies the grant.
lead() {
	local g
	eventually lockctl cluster transfer "$1" || fail "node $1 does not become the leader"
	expect_exit 0 lockctl lock halfway --wait $patience -- true
	for g in 1 3; do
		expect_exit 0 lockctl cluster move migrating --to $g
		expect_exit 0 lockctl cluster move moved-lease --to $g
	done
	expect_populated
}

# replace NODE START_FUNCTION: stops the node, and starts the other release on the same data directory.
replace() {
	node_kill "$1" TERM || fail "node $1 exits $? on SIGTERM"
	"$2" "$1" "${flags[@]}" || fail "node $1 does not start"
	eventually all_caught_up || fail "node $1 does not catch up: $(lockctl cluster members)"
	lead "$1"
}

expect_mixed_leases() {
	local id mode
	id=$(now_ms)
	expect_exit 0 lockctl lease renew 'lease/{g1}' "$(token_of 'lease/{g1}')" --ttl 2h
	for mode in shared permits=1/2; do
		expect_exit 0 lockctl lease acquire "early/$mode" "--$mode" --request-id early
	done
	expect_exit 0 lockctl lease renew 'lease/{g1}' "$(token_of 'lease/{g1}')" --request-id first
	expect_exit 0 lockctl lease acquire withdrawn --ttl 1h --request-id "$id" --try
	expect_exit 0 lockctl lease release withdrawn --request-id "$id"
}

# The target already holds the lock, so a recall shows that a node has mistaken the operation.
expect_mixed_switchover() {
	expect_exit 0 lockctl lease acquire service a --ttl 1h --request-id service
	expect_exit 0 lockctl recall service --to a
	[ "$(lockctl why service --json | jq .recalled)" = false ] || fail "the holder was recalled"
}

for i in 1 2 3; do old_node_start $i "${flags[@]}"; done
cluster_wait_leader >/dev/null || fail "no leader"
hold migrating
holders+=($!)
eventually old_lockctl cluster move migrating --to 3 || fail "the slot does not move"
expect_exit 0 old_lockctl rule set anybody all
populate
hold 'renewed/{g2}' 'renewed/{g3}' -- sleep 3600
holders+=($!)
touch "$folder/working"
work take_leases old_lockctl
work take_leases lockctl
take_over_http "$folder/source" "$old"
take_over_http "$folder/source" "$bin"
take_over_http "$released/../.." "$old"

for step in '1 node_start' '1 old_node_start' '1 node_start' '2 node_start'; do
	replace "${step% *}" "${step#* }"
	expect_mixed_leases
	expect_mixed_switchover
done
for leader in 1 3; do
	lead $leader
	expect_exit 70 lockctl rule set user:oncall all --recursive --timeout $patience
	expect_text "$folder/err" 'upgrade all nodes'
done
replace 3 node_start

rm "$folder/working"
for pid in "${workers[@]}"; do wait "$pid" || fail "a request failed during the upgrade: $(cat "$folder/work")"; done
for pid in "${holders[@]}"; do kill -0 "$pid" || fail "a holder lost its session: $(cat "$folder/holders")"; done
sort -cnu "$folder/turns" || fail "the fencing tokens do not increase"
[ "$(cut -d ' ' -f 2 "$folder/turns" | sort -u | wc -l)" -eq ${#workers[@]} ] || fail "one client never got the lock"
eventually states_agree 3 || fail "the states differ: $(lockctl status --json)"

expect_populated
# A session that was opened before the upgrade can be ended in all of its groups.
expect_exit 0 lockctl session end "$(lease_field 'multi/{g2}' .holder.id)" --now
expect_exit 0 lockctl lock 'multi/{g2}' 'multi/{g3}' --wait $patience -- true
update_leases

# The cluster has left the release's state machine version, so the release refuses the data.
has_left_version() { lockctl status --json | jq -e "all(.nodes[]; .machine_version > $machine_version)"; }
eventually has_left_version || fail "the state machine version has not risen: $(lockctl status --json)"
expect_exit 0 lockctl rule set user:oncall all --recursive --timeout $patience
expect_exit 0 old_lockctl rule test user:oncall all max-hold/x
node_kill 3 TERM
old_node_start 3 "${flags[@]}" 2>/dev/null
eventually has_ended "${node_pid[3]}" || fail "$release runs with the data of a later state machine version"
expect_text "$folder/node3.log" 'error.*version|lockd: .*version'
echo ok

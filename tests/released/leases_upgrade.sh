#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# leases_upgrade.sh BUILD RELEASE [OLD_BUILD]: a rolling upgrade from the release with three groups keeps holders,
# waiters and leases. Meanwhile, lockctl of both releases compete for one lease, and the nodes of both releases compute
# the same state. Without OLD_BUILD, the programs come from the release's archive.
. "$(dirname "$0")/leases.bash"
cluster_begin "$1" 3
release=$2 old=${3:-}
[ -n "$old" ] || archive=$(dirname "$0")/$release.tar.xz unpack old
flags=(--groups 3 --checkpoint-log-entries 64 --trailing-log-entries 16) # a restarted node needs snapshots
for i in 1 2 3; do old_node_start $i "${flags[@]}"; done
place_tags
populate
populate_leases
group_facts old_lockctl >"$folder/facts"
lease_facts old_lockctl >"$folder/lease-facts"

# work LOCKCTL: appends a line to $folder/turns under each lease.
work() {
	local token
	while [ -e "$folder/working" ]; do
		token=$("$1" lease acquire 'contended/{g1}' --ttl 1m --wait $patience --timeout $patience) || return
		echo "$token $1" >>"$folder/turns"
		"$1" lease renew 'contended/{g1}' "$token" --timeout $patience || return
		"$1" lease release 'contended/{g1}' "$token" --timeout $patience || return
		sleep 0.1
	done
}
touch "$folder/working"
work old_lockctl 2>>"$folder/work" &
workers=($!)
work lockctl 2>>"$folder/work" &
workers+=($!)

all_caught_up() { lockctl cluster members --json | jq -e '[.members[] | select(.caught_up and .fit)] | length == 3'; }
hashes_agree() { lockctl status --json | jq -e '[.nodes[] | {applied, state_hash}] | unique | length == 1 and .[0].state_hash'; }
# replace NODE START_FUNCTION
replace() {
	node_kill "$1" TERM || fail "node $1 exits $? on SIGTERM"
	"$2" "$1" "${flags[@]}" || fail "node $1 does not start"
	eventually all_caught_up || fail "node $1 does not catch up: $(lockctl cluster members)"
	eventually lockctl cluster transfer "$1" || fail "node $1 does not become the leader"
	for g in 1 3; do expect_exit 0 lockctl cluster move moved-lease --to $g; done
	expect_leases "$folder/lease-facts"
	eventually hashes_agree || fail "the states differ: $(lockctl status --json)"
}
for step in '1 node_start' '1 old_node_start' '1 node_start' '2 node_start'; do
	replace "${step% *}" "${step#* }"
	if release_has_updates; then
		expect_exit 0 lockctl lease renew 'lease/{g1}' "$(token_of 'lease/{g1}')" --ttl 2h
	else
		! lockctl lease renew 'lease/{g1}' "$(token_of 'lease/{g1}')" --ttl 3s 2>"$folder/err" ||
			fail "an update succeeded early"
		expect_text "$folder/err" 'upgrade'
	fi
	for mode in --shared --permits=1/2; do
		expect_exit 70 lockctl lease acquire several "$mode" --request-id early
		expect_text "$folder/err" 'upgrade'
	done
	expect_exit 0 lockctl lease renew 'lease/{g1}' "$(token_of 'lease/{g1}')" --request-id first
	id=$(now_ms)
	expect_exit 0 lockctl lease acquire withdrawn --ttl 1h --request-id "$id" --try
	expect_exit 0 lockctl lease release withdrawn --request-id "$id"
done
replace 3 node_start
expect_populated "$folder/facts"
update_leases
for id in a b; do expect_exit 0 lockctl lease acquire 'several/{g2}' --shared --request-id $id --try; done

rm "$folder/working"
for pid in "${workers[@]}"; do wait "$pid" || fail "a request failed during the upgrade: $(cat "$folder/work")"; done
sort -cnu "$folder/turns" || fail "the fencing tokens do not increase"
[ "$(cut -d ' ' -f 2 "$folder/turns" | sort -u | wc -l)" -eq 2 ] || fail "one release never got the lease"

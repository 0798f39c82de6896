#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# shellcheck disable=SC2086 # $lockctl holds a command with options.
# groups_replication_factor.sh BUILD: checks groups that are replicated on three of five voters. The standby replicas do
# not receive a group's log entries but still serve clients. The test then changes the membership,
# makes one group lose its majority, and recovers the cluster from a standby replica.
. "$(dirname "$0")/../harness/test.bash"
cluster_begin "$1" 5
lockctl="$bin/cli/lockctl --timeout 40s"
# Keep the logs short, so that a replica needs a snapshot to catch up.
start() { node_start "$1" --groups 2 --checkpoint-log-entries 16 --trailing-log-bytes 1; }
for i in 1 2 3 4 5; do start $i; done

says() { $lockctl "${@:2}" --json | jq -e "$1" >/dev/null; }
expect_json() { says "$@" || fail "not $1: $($lockctl "${@:2}" --json 2>&1)"; }
await_json() { eventually says "$@" || expect_json "$@"; }
voters_are() { await_json ".settled and ([.groups[].voters] | join(\" \")) == \"$1\"" cluster groups; }
# Succeeds if the standby replicas of group 2 (nodes 1 and 5) lag behind all its voters. Stale reads that any node may
# serve must not make them catch up.
falls_behind() {
	for i in 1 2 3 4 5; do $lockctl lock '{job}busy' -- true && $lockctl ls --read stale; done
	says '[.nodes | sort_by(.node)[].groups[0].applied] | ([.[0], .[4]] | max) + 40 < (.[1:4] | min)' status
}

await_json '.settled and .copies == 3' cluster copies 3
expect_exit 0 $lockctl cluster copies 3
await_json '[.groups[].voters] == ["1,2,3,4,5", "2,3,4", "3,4,5"]' cluster grow 3
expect_exit 0 $lockctl cluster move job --to 2
expect_exit 0 $lockctl cluster move other --to 3
await_json '[.nodes[] | select(.groups[0].role == "bystander").node] | sort == [1, 5]' status
eventually falls_behind || fail "nobody is spared: $($lockctl status --json)"

$lockctl lock job --ttl 3m >/dev/null &
holder=$!
await_json .token show job
token=$($lockctl show job --json | jq -r .token)
held=".token == \"$token\""
await_json '.place.locks == 1 and .place.load > 0' cluster groups job

# A standby replica catches up for a stale read only once its state is older than an election timeout.
await_json "$held" show job --read stale --node 5
expect_text "$folder/node5.log" event=snapshot-installed
await_json "$held" show job --read stale --node 1
expect_json '[.locks[].name] == ["job"]' ls
expect_json '.groups == 3' backup "$folder/backup" --node 1

# Groups are reassigned when the voters change, and a learner replicates all groups.
expect_exit 0 $lockctl cluster demote 3
voters_are "1,2,4,5 2,4,5 1,4,5"
await_json '.nodes[] | select(.node == 3) | [.groups[].role] == ["follower", "follower"]' status
expect_exit 0 $lockctl cluster promote 3
expect_json '.copies == 0 and all(.groups[]; .voters == "1,2,3,4,5")' cluster copies all
expect_exit 0 $lockctl cluster copies 3
voters_are "1,2,3,4,5 2,3,4 3,4,5"
expect_json "$held" show job

# Without nodes 4 and 5, only group 3 loses its majority.
for i in 4 5; do node_kill $i; done
await_json '[.groups[].leader > 0] == [true, true, false]' cluster groups
expect_exit 0 $lockctl lock '{job}busy' -- true
expect_json "$held" show job
impatient="$bin/cli/lockctl --timeout 1s"
status_warns() { $lockctl status 2>&1 | grep 'group 3 has no leader'; }
eventually status_warns || fail "status is silent: $($lockctl status 2>&1)"
expect_exit 69 $impatient ls
expect_text "$folder/err" 'no leader in group 3'
expect_exit 69 $impatient lock other --wait 1s -- true
expect_exit 69 $lockctl lock other --ttl 4s -- true
expect_exit 0 $lockctl cluster move --slots 2 --to 2
expect_exit 69 $lockctl cluster move --slots 1 --to 3
for change in 'remove 5' 'copies all'; do
	# shellcheck disable=SC2086 # several words
	expect_exit 75 $lockctl cluster $change
	expect_text "$folder/err" 'group 3 has no quorum'
done
start 4
await_json 'all(.groups[]; .leader > 0)' cluster groups
expect_exit 0 $lockctl cluster move job --to 3
expect_json "$held" show job
kill $holder
wait $holder || fail "the holder ends with $?"

for i in 1 2 3 4; do node_kill $i; done
expect_exit 0 "$bin/lockd/lockd" check "$folder/node1"
expect_exit 0 "$bin/lockd/lockd" recover --data "$folder/node1" --node 1 --listen-peer "127.0.0.1:${peer_port[1]}" \
	--listen-client "127.0.0.1:${client_port[1]}" --yes
expect_text "$folder/out" 'group 3 .*NO COPY'
start 1
endpoints_are 1
expect_json '.copies == 0 and .place.group == 3' cluster groups job
expect_exit 0 $lockctl cluster resume --yes
expect_exit 0 $lockctl lock '{job}next' -- sh -c 'echo $LOCKD_TOKEN'
[ "$(<"$folder/out")" -gt "$token" ] || fail "token $(<"$folder/out") after $token"
echo ok

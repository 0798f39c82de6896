#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# groups_recover.sh BUILD: group 2 loses two of its three nodes and is recovered while the other groups keep serving.
# shellcheck disable=SC2086 # $lockctl is a command with options
. "$(dirname "$0")/../harness/test.bash"
cluster_begin "$1" 5
lockctl="$bin/cli/lockctl --timeout 40s"
for i in 1 2 3 4 5; do node_start $i --groups 3; done

says() { $lockctl "${@:2}" --json | jq -en "input | $1" >/dev/null; }
expect_json() { says "$@" || fail "not $1: $($lockctl "${@:2}" --json 2>&1)"; }
await_json() { eventually says "$@" || expect_json "$@"; }
token_of() { $lockctl show "$1" --json | jq -r .token; }

await_json '[.groups[].voters] == ["1,2,3,4,5", "2,3,4", "3,4,5"]' cluster copies 3
expect_exit 0 $lockctl cluster move lost --to 2
expect_exit 0 $lockctl cluster move healthy --to 3
expect_exit 0 $lockctl lock '{lost}nightly' --once-per 20h -- true
expect_exit 0 $lockctl lease acquire '{lost}deploy' --ttl 5m
$lockctl lock healthy --ttl 3m >/dev/null &
healthy_holder=$!
$lockctl lock lost --ttl 9s >/dev/null 2>&1 &
lost_holder=$!
await_json .token show healthy
await_json .token show lost
healthy_token=$(token_of healthy)
lost_token=$(token_of lost)

expect_exit 64 $lockctl cluster recover 2 --yes
expect_text "$folder/err" 'group 2 has a quorum'
expect_exit 64 $lockctl cluster recover 4 --yes
expect_text "$folder/err" 'group 4 does not exist'

node_kill 2
node_kill 4
remedy="group 2 has no quorum.*'lockctl cluster recover 2'"
backup_is_refused() { "$bin/cli/lockctl" backup "$folder/backup" --force --timeout 500ms 2>&1 | grep "$remedy"; }
eventually backup_is_refused || fail "backup does not name the remedy"
expect_exit 75 $lockctl cluster remove 2
expect_text "$folder/err" "$remedy"
expect_exit 69 $lockctl cluster move lost --to 1
expect_text "$folder/err" "$remedy"

expect_exit 64 $lockctl cluster recover 2
expect_text "$folder/err" 'add --yes'
expect_exit 0 $lockctl cluster recover 2 --yes
expect_text "$folder/err" 'group 2 grants no locks for another [45]m'
expect_exit 79 wait $lost_holder

# The waiting period is the longest TTL, here of a lease that was lost with the group. Neither a slot move nor a restart
# of the node that rebuilt the group ends it.
expect_exit 69 $lockctl cluster move lost --to 1
expect_text "$folder/err" 'group 2 is in the waiting period'
builder=$(cd "$folder" && grep -l 'event=group-rebuilt generation=1 .*cooldowns=1' node?.log | tr -cd 0-9)
[ ${#builder} -eq 1 ] || fail "exactly one node must rebuild the group, not '$builder'"
node_kill $builder
expect_exit 0 "$bin/lockd/lockd" check "$folder/node$builder"
node_start $builder --groups 3
expect_exit 75 $lockctl lock lost --try --ttl 1m -- true
expect_text "$folder/err" 'lost: the lock cannot be granted for another .*waiting period'
expect_exit 0 $lockctl why lost
expect_text "$folder/err" 'waiting period'
expect_exit 0 $lockctl why lost --json
expect_text "$folder/out" '"waiting_period_ms": [1-9]'
expect_exit 1 $lockctl why '{healthy}other'
expect_text "$folder/err" ': the lock is free'
expect_json '.recoveries | map([.group, .state, .wait_ms > 60000]) == [[2, "waiting", true]]' status
expect_exit 0 $lockctl status
expect_text "$folder/err" 'group 2 grants no locks'
expect_exit 0 $lockctl lock '{healthy}other' --try -- true

$lockctl lock lost -- printenv LOCKD_TOKEN >"$folder/token" &
waiter=$!
await_json 'any(.nodes[].groups[0].seats; . == 1)' status
expect_exit 64 $lockctl cluster resume
expect_exit 0 $lockctl cluster resume --yes
expect_exit 0 wait $waiter
[ "$(<"$folder/token")" -gt "$lost_token" ] || fail "token $(<"$folder/token") after $lost_token"
expect_json 'has("recoveries") | not' status
expect_exit 75 $lockctl lock '{lost}nightly' --once-per 20h -- true

# A lost node that returns discards its replica.
node_start 4 --groups 3
await_json '.nodes[] | select(.node == 4) | .groups[0].applied > 1e12' status
expect_exit 0 $lockctl cluster remove 2
expect_exit 0 $lockctl cluster move lost --to 1
expect_exit 0 $lockctl backup "$folder/backup" --force

expect_json ".token == \"$healthy_token\"" show healthy
kill $healthy_holder
expect_exit 0 wait $healthy_holder
expect_text <(cat "$folder"/node*.log) 'event=audit .*did=recover-group target=2'
expect_text <(cat "$folder"/node*.log) 'event=audit .*did=resume-grants target=0'

# The backup records a lease with a TTL of five minutes, so a restore starts a waiting period in every group.
for i in 1 3 4 5; do node_kill $i; done
rm -r "$folder/node1"
expect_exit 0 "$bin/lockd/lockd" restore "$folder/backup" --data "$folder/node1" --node 1 "${peer_flags[@]}" --yes
expect_text "$folder/out" 'grants no locks for 300 s'
node_start 1 --groups 3
endpoints_are 1
expect_exit 75 $lockctl lock healthy --try -- true
expect_exit 0 $lockctl cluster resume 1 --yes
expect_json '[.recoveries[].group] == [2, 3]' status
expect_exit 0 $lockctl lock lost --try -- printenv LOCKD_TOKEN
[ "$(<"$folder/out")" -gt "$(<"$folder/token")" ] || fail "token $(<"$folder/out") after $(<"$folder/token")"
echo ok

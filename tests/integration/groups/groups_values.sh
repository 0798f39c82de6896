#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# groups_values.sh BUILD: holders change their values, through the library (values.c) and with lockctl set-value.
# shellcheck disable=SC2016 # the commands under the lock expand their own variables
. "$(dirname "$0")/../harness/test.bash"
cluster_begin "$1" 3
export lockctl=$bin/cli/lockctl
for i in 1 2 3; do node_start $i --groups 3; done
eventually "$lockctl" cluster move svc --to 1 || fail "the cluster does not move slots"
expect_exit 0 "$bin/tests/integration/values"

expect_exit 64 "$lockctl" set-value outside
expect_text "$folder/err" 'LOCKD_CONTROL is not set'
expect_exit 70 "$lockctl" lock svc --shared -- "$lockctl" set-value shared
expect_text "$folder/err" 'exclusive'
expect_exit 77 "$lockctl" lock svc -- sh -c 'LOCKD_CONTROL=${LOCKD_CONTROL%?}x "$lockctl" set-value wrong'
expect_exit 0 "$lockctl" lock one two -- \
	sh -c '"$lockctl" set-value both && "$lockctl" leader one && "$lockctl" leader two'
[ "$(grep -c both "$folder/out")" = 2 ] || fail "not both locks have the value: $(cat "$folder/out")"

# The election's leader sets each value that it reads from a pipe, while the leader of its Raft group is killed.
mkfifo "$folder/values"
"$lockctl" observe svc --json >"$folder/events" &
observer=$!
eventually grep -q vacant "$folder/events" || fail "the observation does not start"
"$lockctl" campaign svc starting --ttl 60s -- sh -c 'echo "$LOCKD_CONTROL" >"$0.control"
	while read -r value; do "$lockctl" set-value "$value" --timeout 40s || exit; done <"$0"' "$folder/values" &
leader=$!
exec 3>"$folder/values"
echo ready >&3
eventually grep -q ready "$folder/events" || fail "the first change is not observed"
node_kill "$(cluster_wait_leader)"
printf '%s\n' serving draining >&3
eventually grep -q draining "$folder/events" || fail "the last change is not observed: $(cat "$folder/events")"
expect_exit 0 "$lockctl" leader svc
expect_text "$folder/out" draining
exec 3>&-
wait $leader || fail "the leader ended with $?"
kill $observer
wait $observer

[ "$(jq -r 'select(.kind != "vacant") | .value' "$folder/events" | xargs)" = "starting ready serving draining" ] &&
	[ "$(jq -r '.token // empty' "$folder/events" | sort -u | wc -l)" = 1 ] ||
	fail "observed: $(cat "$folder/events")"
expect_exit 70 env LOCKD_CONTROL="$(cat "$folder/values.control")" "$lockctl" set-value late
expect_text "$folder/err" 'must still be running'

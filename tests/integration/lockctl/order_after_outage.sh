#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# order_after_outage.sh BUILD: waiters keep their places through an outage that outlasts their TTL.
# shellcheck source=tests/integration/harness/test.bash
. "$(dirname "$0")/../harness/test.bash"
source=$(realpath "$(dirname "$0")/../../..")
cluster_begin "$1" 1
export LD_LIBRARY_PATH=$bin/client-lib PYTHONPATH=$source/sdk/python PYTHONDONTWRITEBYTECODE=1

ttl=$(survivor_ttl 3)
has_waiters() { "$lockctl" show deploy --json | jq -e ".waiting == $1"; }
list_sessions() { "$lockctl" session ls --json | jq -c '[.sessions[].id]'; }

node_start 1
token=$("$lockctl" lease acquire deploy --ttl 5m --wait 1m) || fail "cannot acquire the lease"
waiters=()
for n in 1 2 3 4; do
	if ((n % 2)); then
		"$lockctl" lock deploy --ttl "${ttl}s" --wait 5m -- echo "$n" >>"$folder/order" &
	else
		python3 -c "import lockd
with lockd.Client() as client, client.lock('deploy', ttl=$ttl): print($n, flush=True)" >>"$folder/order" &
	fi
	waiters+=($!)
	eventually has_waiters "$n" || fail "waiter $n does not queue"
done
sessions=$(list_sessions)

node_kill 1
sleep $((ttl + 1)) # every lease ends
node_start 1
# A waiter that has given up its session closes it as soon as it has reconnected.
sleep 2
[ "$(list_sessions)" = "$sessions" ] || fail "the sessions $sessions have become $(list_sessions)"
expect_exit 0 "$lockctl" lease release deploy "$token"
for waiter in "${waiters[@]}"; do wait "$waiter" || fail "a waiter exits with status $?"; done
[ "$(xargs <"$folder/order")" = '1 2 3 4' ] || fail "the waiters run in the order $(xargs <"$folder/order")"
echo ok

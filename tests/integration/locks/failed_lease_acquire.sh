#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# failed_lease_acquire.sh BUILD: a `lockctl lease acquire` that fails in an outage ends with its wait, prints the
# command that releases the lock, and does not start its TTL. Other failures leave no lock either, and
# never end the lease of another command with the same request ID.
. "$(dirname "$0")/../harness/test.bash"
cluster_begin "$1" 3
PATH=$bin/cli:$PATH
for i in 1 2 3; do node_start $i; done
eventually lockctl lock first -- true || fail "the cluster does not serve"

is_free() { lockctl lease acquire --try -- "$1"; }
has_waiter() { [ "$(lockctl show --json -- "$1" | jq .waiting)" = 1 ]; }

names=("it's \$(a) \\ name" $'-invisible\xe2\x80\x8b\'s' plain)
id="-run \"1\" 'a'"
waiters=()
for i in 0 1 2; do
	options=(--request-id "$id" --endpoints "$endpoints")
	[ $i != 2 ] || options=()
	expect_exit 0 lockctl lease acquire --ttl 1h --request-id holder -- "${names[i]}"
	lockctl lease acquire "${options[@]}" -- "${names[i]}" 2>"$folder/err$i" &
	waiters+=($!)
	eventually has_waiter "${names[i]}" || fail "request $i does not wait"
done

# The leader still accepts a request at first, and can commit it after the outage.
leader=$(cluster_wait_leader) || fail "no leader"
followers=()
for i in 1 2 3; do [ $i = "$leader" ] || followers+=("${node_pid[$i]}"); done
freeze "${followers[@]}"
began=$(now_ms)
expect_exit 69 lockctl lease acquire deploy --ttl 15m --wait 1s --endpoints "127.0.0.1:${client_port[leader]}"
expect_fast "a wait of 1 s, to which the default timeout of 5 s does not apply" $(($(now_ms) - began)) 4900
kill "${waiters[@]}"
for pid in "${waiters[@]}"; do expect_exit 143 wait "$pid"; done
expect_text "$folder/err2" '^  lockctl lease release plain --request-id [0-9a-f]{32}$'
thaw "${followers[@]}"
eventually lockctl lock first -- true || fail "the cluster does not return"
eventually is_free deploy || fail "the failed acquire holds its lock"

# The printed command works for any name and ID, and includes the connection options.
for i in 0 1; do
	expect_exit 0 lockctl lease release --request-id holder -- "${names[i]}"
	expect_exit 0 lockctl lease acquire --ttl 1h --request-id "$id" --wait $patience -- "${names[i]}"
	expect_exit 0 env LOCKD_ENDPOINTS="$folder/no-socket" bash -c "$(tail -n 1 "$folder/err$i")"
	is_free "${names[i]}" >/dev/null || fail "the lock is still held after: $(tail -n 1 "$folder/err$i")"
done

# The reader of the token leaves before the grant, as the shell of a cancelled job does.
expect_exit 0 lockctl lease acquire unread --ttl 1h --request-id holder
mkfifo "$folder/token"
lockctl lease acquire unread --ttl 1h >"$folder/token" 2>/dev/null &
: <"$folder/token"
expect_exit 0 lockctl lease release unread --request-id holder
expect_exit 70 wait $!
eventually is_free unread || fail "the lock is held although its token could not be written"

# A step with the user's ID gives up only after its repetition has got the lease.
expect_exit 0 lockctl lease acquire repeated --ttl 1h --request-id holder
lockctl lease acquire repeated --ttl 1h --request-id step >/dev/null 2>"$folder/late" &
late=$!
eventually has_waiter repeated || fail "the first step does not wait"
freeze $late
kill $late
expect_exit 0 lockctl lease release repeated --request-id holder
expect_exit 0 lockctl lease acquire repeated --ttl 1h --request-id step --wait $patience
thaw $late
expect_exit 143 wait $late
has_whole_lease() { lockctl show repeated --json | jq -e '.holders[0].ttl_ms == 3600000' >/dev/null; }
has_whole_lease || fail "a failed step has ended the lease of its repetition"
expect_text "$folder/late" '^  lockctl lease release repeated --request-id step$'
lockctl lease acquire repeated --ttl 1h --request-id step >/dev/full 2>/dev/null && fail "a full output is a success"
has_whole_lease || fail "a failed repetition has ended the lease"

# Without a repetition, such a request leaves the queue, and its grant ends.
expect_exit 75 lockctl lease acquire repeated --ttl 1h --request-id impatient --wait 1s --timeout $patience
expect_text "$folder/err" '^  lockctl lease release repeated --request-id impatient$'
expect_exit 3 lockctl lease acquire repeated --ttl 1h --request-id impatient --wait 1s --timeout $patience -q -E 3
[ ! -s "$folder/err" ] || fail "-q prints $(<"$folder/err")"
lockctl lease acquire unseen --ttl 1h --request-id step >/dev/full 2>/dev/null && fail "a full output is a success"
eventually is_free unseen || fail "the lock is held although its token was not printed"
has_no_waiter() { ! has_waiter "$1"; }
eventually has_no_waiter repeated || fail "the request stays in the queue"

# Repeating the acquire of a revoked lease does not release the lock under its holder.
expect_exit 0 lockctl lease acquire revoked --ttl 1h --request-id job
expect_exit 0 lockctl revoke revoked
expect_exit 79 lockctl lease acquire revoked --ttl 1h --request-id job
expect_exit 75 is_free revoked

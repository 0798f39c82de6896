#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# failover.sh BUILD SOURCE: with two gateways behind nginx, a leader keeps its lease and token through kill -9 of each
# gateway and of the Raft leader. A frozen leader is replaced, and the fencing example refuses its token.
examples=$(realpath "$2")/examples
. "$(dirname "$0")/election_examples.bash"
require node nginx
election_begin "$1" 3 secured
trap candidates_end EXIT

nginx_start
export LOCKD_GATEWAYS=$nginx_url

# shellcheck disable=SC2016 # The leader's shell expands the variables.
work='while "$FENCED" fence sh -c "echo $LOCKD_TOKEN >>written"; status=$?; [ $status = 0 ]; do sleep 0.1; done
	echo "$LOCKD_TOKEN $status" >refused'
export FENCED=$bin/examples/fenced
candidate_start node service first "$work"
await_leader service first
token=$(show service .token)
candidate_start node service second "$work"
await_waiters service 1

renewals() { grep -c '/v1/lease/renew 200' access.log; }
has_renewals() { [ "$(renewals)" -ge "$1" ]; }
# Of two further renewals, at least one has started after the fault.
survives() {
	eventually has_renewals $(($(renewals) + 2)) || fail "no renewal after $1: $(tail first.log nginx.log)"
	! grep -q 'stopped leading' first.log || fail "the leader stops after $1: $(cat first.log)"
	[ "$(show service '"\(.value) \(.token) \(.waiting)"')" = "first $token 1" ] ||
		fail "the election has changed after $1: $("$lockctl" show service)"
}
for i in 1 2; do
	kill -KILL "${gateway_pid[$i]}"
	wait "${gateway_pid[$i]}" 2>/dev/null
	survives "the loss of gateway $i"
	gateway_start $i
done
node_kill "$(cluster_wait_leader)"
survives "the loss of the Raft leader"
[ "$(sort -u written)" = "$token" ] || fail "the writes have the tokens $(sort -u written)"

# The frozen leader cannot stop its command, which continues to write with the old token.
freeze "${candidate_pid[first]}"
await_leader service second
successor=$(show service .token)
[ "$successor" -gt "$token" ] || fail "the token does not increase"
eventually test -s refused || fail "the old token is not refused"
[ "$(cat refused)" = "$token 79" ] || fail "the refused token and exit status are $(cat refused)"
expect_text first.log 'refused: a greater token'
sort -nc written || fail "a write with the old token follows one with the new token"
thaw "${candidate_pid[first]}"
eventually grep -q 'stopped leading' first.log || fail "the thawed leader does not step down"
[ "$(show service .token) $(tail -n 1 written)" = "$successor $successor" ] || fail "the successor is disturbed"
echo ok

#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# access.sh BUILD: checks access rules on three nodes, which identify users by their Unix socket credentials. The first
# rules are set in the same order as in docs/ACCESS.md.
. "$(dirname "$0")/../harness/topology_setup.bash"
[ "$(id -u)" -eq 0 ] && setpriv --reuid 1 --regid 1 --clear-groups true 2>/dev/null || { echo "needs root, to act as several users"; exit 77; }
setup_begin "$1" 3
lockctl=$folder/bin/lockctl
chmod 711 "$folder"
install -D "$bin/cli/lockctl" "$lockctl"
install -D "$bin"/client-lib/liblockd.so.0 -t "$folder/lib"
export LD_LIBRARY_PATH=$folder/lib
tcp=$LOCKD_ENDPOINTS
export LOCKD_ENDPOINTS=$folder/socket1,$folder/socket2,$folder/socket3

# A user without a name is identified by UID: ann is 50001 and bob is 50002.
as() {
	local uid=$1
	shift
	setpriv --reuid "$uid" --regid "$uid" --clear-groups env HOME=/ "$@"
}
ann() { as 50001 "$lockctl" "$@"; }
bob() { as 50002 "$lockctl" "$@"; }
setup_start_mover setpriv --reuid 50001 --regid 50001 --clear-groups env HOME=/

for i in 1 2 3; do node_start $i --listen-local "$folder/socket$i"; done
eventually ann rule ls || fail "the cluster does not come to know rules"
expect_exit 0 ann rule test me all anything
expect_text "$folder/out" '^user:50001 may all anything: there are no rules$'

# A first rule that is invalid or would lock out the administrator is rejected and changes nothing.
expect_exit 77 ann rule set user:50002 all
expect_text "$folder/err" 'would lock you out'
expect_exit 77 ann rule set user:50001 see,lock
expect_exit 64 ann rule set user:50001 everything
expect_exit 64 ann rule set anybody see pay/ --limit locks=1
expect_exit 0 bob lock deploy -- true

expect_exit 0 ann rule set anybody all
expect_exit 0 ann rule set user:50001 all
expect_exit 0 ann rule set anybody see,lock
expect_exit 0 ann rule set user:50001 all pay/
expect_exit 0 ann rule ls --json
[ "$(jq -r '[.rules[] | "\(.prefix // "")|\(.principal)|\(.rights)"] | join(" ")' "$folder/out")" = \
	"|anybody|see,lock |user:50001|see,lock,break,admin pay/|user:50001|see,lock,break,admin" ] || fail "$(cat "$folder/out")"
expect_exit 0 ann rule ls --output rights && expect_text "$folder/out" '^see,lock,break,admin'
expect_exit 0 ann rule ls && expect_text "$folder/out" '^pay/ +user:50001 +see,lock,revoke,admin '
expect_exit 0 ann rule set user:50001 see,lock,revoke,admin pay/

# No command shows bob the locks under pay/.
as 50001 "$lockctl" lock pay/june -- sleep 600 2>"$folder/june" &
june=$!
eventually ann show pay/june || fail "pay/june is not held"
bob watch >"$folder/watched" 2>&1 &
watch=$!
for verb in "observe pay/june" "observe pay/nothing" "lock pay/june --try -- true" "show pay/june" "why pay/june" "history pay/june" "recall pay/june" "leader pay/june" \
	"rule set user:50002 all pay/" "rule test user:50001 see pay/june" "backup -" "cluster transfer"; do
	# shellcheck disable=SC2086 # The variable holds several arguments.
	expect_exit 77 bob $verb
	expect_text "$folder/err" 'permission denied by the access rules'
done
expect_text "$folder/err" 'the client is identified as user:50002'
expect_exit 0 bob ls
! grep -q pay "$folder/out" || fail "bob sees $(cat "$folder/out")"
expect_exit 0 bob ls pay/ --read stale --node 2
[ ! -s "$folder/out" ] || fail "bob sees $(cat "$folder/out")"
expect_exit 1 bob rule test me lock pay/june
expect_text "$folder/out" '^user:50002 may not lock pay/june, by the rules for pay/$'
expect_exit 0 bob lock open -- true
LOCKD_ENDPOINTS=$tcp expect_exit 77 bob show pay/june
expect_text "$folder/err" 'the client is identified as anybody'

# The rules still apply after a leader change.
leader=$(LOCKD_ENDPOINTS=$tcp cluster_leader)
node_kill "$leader"
eventually bob lock open -- true || fail "nobody leads"
expect_exit 77 bob lock pay/june --try -- true
node_start "$leader" --listen-local "$folder/socket$leader"
expect_exit 0 ann recall pay/june
wait $june
# Events arrive in order, so bob has received every earlier one when he sees this grant.
expect_exit 0 bob lock last -- true
eventually grep -q 'granted last' "$folder/watched" || fail "bob's watch has stalled: $(cat "$folder/watched")"
pkill -P $watch # $watch is the subshell that runs bob(); it exits when lockctl does
wait $watch
expect_text "$folder/watched" 'granted open'
! grep -q pay "$folder/watched" || fail "bob saw $(cat "$folder/watched")"

# An observer gets an error when a new rule hides its election.
bob observe open >"$folder/observed" 2>"$folder/refused" &
observe=$!
eventually test -s "$folder/observed" || fail "bob observes nothing"
expect_exit 0 ann rule set user:50001 all open
wait $observe
[ $? -eq 77 ] || fail "bob goes on observing what he may not see"
expect_text "$folder/refused" 'observe: permission denied by the access rules: the client is identified as user:50002'
expect_exit 0 ann rule remove user:50001 open

# A waiter that loses its permission while it waits is not granted the lock.
ann lock desk -- sleep 600 2>/dev/null &
desk=$!
eventually ann show desk || fail "desk is not held"
bob lock desk -- true 2>"$folder/turned" &
bob=$!
waiting() { ann show desk --json | jq -e ".waiting == $1"; }
eventually waiting 1 || fail "bob does not wait"
as 50003 "$lockctl" lock desk -- true &
third=$!
eventually waiting 2 || fail "nobody waits behind bob"
expect_exit 0 ann rule set user:50003 lock desk
expect_exit 0 ann rule set user:50001 all desk
waiting 2 >/dev/null || fail "somebody left before his turn"
ann recall desk
wait $desk
wait $bob
[ $? -eq 77 ] || fail "bob got what he may not have"
expect_text "$folder/turned" 'permission denied by the access rules'
wait $third || fail "the one behind bob did not get the lock"
expect_exit 0 ann rule remove user:50003 desk
expect_exit 0 ann rule remove user:50001 desk

# Misleading rules cause an error or a warning.
expect_exit 64 ann rule set user:50001 all 'deploy/*'
expect_text "$folder/err" "a prefix does not support wildcards; use 'deploy/'"
# warns PATTERN PRINCIPAL RIGHTS PREFIX
warns() {
	expect_exit 0 ann rule set "${@:2}"
	expect_text "$folder/err" "warning: .*$1"
	LOCKD_ARGUMENT_WARNINGS='' expect_exit 0 ann rule set "${@:2}"
	expect_exit 0 ann rule ls
	expect_text "$folder/err" "warning: .*$1"
	expect_exit 0 ann rule remove "$2" "${@:4}"
}
refuses() {
	expect_exit 64 ann rule set "${@:2}"
	expect_text "$folder/err" "$1"
	expect_exit 1 ann rule remove "$2" "${@:4}"
	LOCKD_ARGUMENT_WARNINGS=off warns "$@"
}
refuses 'the rule for user:50002 does not restrict that principal.* rule for anybody .* grants more' user:50002 none
refuses 'does not restrict' user:50002 see
refuses "does not support wildcards; use 'a/'" user:50001 all 'a/*/b'
refuses "'\*' is a wildcard only as the last character" 'user:*-prod' all
expect_exit 0 ann rule set anybody all new/
refuses 'does not restrict' user:50002 none new/
warns 'does not restrict' user:50002 see,lock new/ # as before the removal of the rule for anybody
expect_exit 0 ann rule set anybody all new/ --max-hold 2h
expect_exit 64 ann rule set user:50002 all new/ --max-hold 1h
expect_text "$folder/err" 'has no effect, because the higher value'
expect_exit 0 ann rule remove anybody new/
warns "use 'user:bob'" bob all
expect_exit 0 ann rule set 'Users/Ann Admin' all
! grep 'common name' "$folder/err" || fail "joined common names are taken for a user name"
expect_exit 0 ann rule remove 'Users/Ann Admin'
refuses 'is taken literally' user:50001,user:50002 all
expect_exit 64 ann rule set '*' see
expect_exit 0 ann rule set user:50002 lock short/ --max-hold 1s
expect_exit 0 ann rule set user:50002 lock short/long/
expect_text "$folder/err" 'maximum hold time no longer applies under short/long/'
expect_exit 0 ann rule remove user:50002 short/long/
expect_exit 0 ann rule remove user:50002 short/
expect_exit 0 ann rule set user:50002 none secret/
expect_text "$folder/err" 'warning: anybody has lost the permissions see,lock under secret/$'
expect_text "$folder/err" 'warning: user:50001 has lost the permissions see,lock,revoke under secret/$'
expect_text "$folder/err" 'set its rule again with --recursive'
expect_exit 0 ann rule remove user:50002 secret/
quietly() {
	expect_exit 0 ann rule "$@"
	[ ! -s "$folder/err" ] || fail "a warning although nothing is lost: $(cat "$folder/err")"
}
quietly set anybody see,lock,break open/
expect_exit 0 ann rule remove anybody open/

# A recursive rule applies below every prefix. It is no mistake if a broader rule grants more at its own prefix.
quietly set user:oncall see --recursive
quietly set user:oncall see,revoke --recursive
expect_exit 0 ann rule set user:50002 see,lock jobs/
expect_text "$folder/err" 'user:oncall has lost the permissions lock under jobs/$' # that of the rule for anybody
expect_exit 0 ann rule test user:oncall see,revoke jobs/x
expect_text "$folder/out" 'by the rules for jobs/ and the recursive rules for shorter prefixes$'
expect_text "$folder/out" ' user:oncall +see,revoke .* yes$'
expect_exit 1 ann rule test user:oncall lock jobs/x
refuses 'does not restrict that principal, because the recursive rule for user:oncall' user:oncall none jobs/
expect_exit 0 ann rule set user:oncall see,lock,revoke
expect_text "$folder/err" 'user:oncall has lost the permissions see,revoke under jobs/$'
quietly set 'user:on*' see jobs/
expect_exit 0 ann rule remove 'user:on*' jobs/
expect_text "$folder/err" 'rule remove: warning: user:oncall has lost the permissions see under jobs/$'
quietly remove user:50002 jobs/
quietly remove user:oncall
expect_exit 0 ann rule ls
[ ! -s "$folder/err" ] || fail "a warning about sound rules: $(cat "$folder/err")"

# Bob reaches his limit, and other users are unaffected. The lock limit applies per group, so the names share a slot.
expect_exit 0 ann rule set 'user:5000*' none --limit sessions=3,locks=2
expect_exit 0 ann rule ls
expect_text "$folder/out" ' user:5000\* +none +3 +2 +- +-$'
expect_exit 0 ann rule ls --json
[ "$(jq -c '.rules[] | select(.sessions == 3) | [.waiters, .max_hold_ms]' "$folder/out")" = '[0,0]' ] ||
	fail "$(cat "$folder/out")"
bob lock '{g}1' -- sleep 600 2>/dev/null &
bob lock '{g}2' -- sleep 600 2>/dev/null &
eventually ann show '{g}1' && eventually ann show '{g}2' || fail "g1 and g2 are not held"
expect_exit 70 bob lock '{g}3' --try -- true
expect_text "$folder/err" "limit has been reached: the user's quota of locks; .*lockctl rule ls"
expect_exit 0 as 50003 "$lockctl" lock '{g}3' --try -- true
expect_exit 0 ann rule set anybody see,lock short/ --max-hold 300ms
as 50003 "$lockctl" lock short/x -- sleep 600 2>/dev/null &
short=$!
wait $short
[ $? -eq 79 ] || fail "short/x is not taken back"

# The log and the session list name the principal.
cat "$folder"/node*.log >"$folder/logs"
expect_text "$folder/logs" 'event=audit who="user:50001" from=pid:[0-9]+ did=set-rule prefix="pay/" principal="user:50001" rights=see,lock,break,admin .* revision=[0-9]+$'
expect_text "$folder/logs" 'event=denied who="user:50002" from=pid:[0-9]+ verb='
expect_exit 0 ann session ls --json
jq -e '[.sessions[].principal] | index("user:50002")' "$folder/out" >/dev/null || fail "$(cat "$folder/out")"

# An operator learns the administrators from a backup or a data directory.
ann backup - >"$folder/backup" || fail "no backup"
expect_exit 0 "$bin/lockd/lockd" restore "$folder/backup" --data "$folder/restored" --yes
expect_text "$folder/out" 'for an administrator: user:50001$'
expect_exit 0 "$bin/lockd/lockd" check "$folder/restored"
expect_text "$folder/out" 'admins +user:50001$'

# The last administrator's rule cannot be removed, even if it is the only rule.
expect_exit 77 ann rule remove user:50001
# shellcheck disable=SC2086 # The variable holds several arguments.
for rule in "user:50001 pay/" "anybody short/" "user:5000*" anybody; do expect_exit 0 ann rule remove $rule; done
expect_exit 1 ann rule remove anybody
expect_exit 77 ann rule remove user:50001
expect_text "$folder/err" "The last rule cannot be removed; the rule 'anybody all' opens the cluster"
expect_exit 77 bob lock pay/june --try -- true
expect_exit 0 ann rule set anybody all
expect_exit 0 bob lock pay/june --try -- true
setup_verify

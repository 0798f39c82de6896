#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# after_swap.sh BUILD: spare 4 has replaced voter 3. Each membership procedure of OPERATIONS starts from that state, and
# ends with the intended roles, if necessary after the commands of its warning. Without an operator, the leader swaps
# back while a holder keeps its lock.
. "$(dirname "$0")/../harness/test.bash"
. "$(dirname "$0")/../harness/swaps.bash"
cluster_begin "$1" 5
flags=(--groups 2 --reserve-mib 1)
endpoints_are 1 2

stop_all() { for i in "${!node_pid[@]}"; do node_kill "$i" KILL; done; }
start() { for i; do node_start "$i" "${flags[@]}" --spare-after-ms "$spare_after" || fail "node $i does not start"; done; }
join() {
	peers_are 1 2 "$1"
	start "$1"
	eventually candidates_are "$1" || fail "node $1 is not waiting to be added"
}

# begin TITLE NODE...: starts these nodes from the saved state.
begin() {
	echo "$1"
	stop_all
	rm -rf "$folder"/node[1-5]
	cp -a "$folder"/saved/node* "$folder"
	peers_are 1 2 3 4
	start "${@:2}"
	await_roles "1:voter 2:voter 3:replaced 4:voter"
	eventually "$lockctl" health --can-stop 3 || fail "the saved cluster does not start"
}

# A busy machine can cause an election, after which the command must be repeated.
cluster() {
	"$lockctl" cluster "$@" 2>"$folder/err" || eventually "$lockctl" cluster "$@" || fail "cluster $*: $(<"$folder/err")"
}

# warns PATTERN COMMAND...: runs a cluster command, and then the commands that its warning gives for undoing the swap.
warns() {
	local command
	expect_exit 0 "$lockctl" cluster "${@:2}"
	expect_text "$folder/err" "warning: spare 4 had replaced node 3 as a voter.*; $1; to undo it"
	grep 'to undo it' "$folder/err" | grep -oE 'lockctl cluster [a-z]+ [0-9]+' | cut -d ' ' -f 3- >"$folder/remedy"
	while read -ra command; do cluster "${command[@]}"; done <"$folder/remedy"
}

is_silent() {
	expect_exit 0 "$lockctl" cluster "$@"
	[ ! -s "$folder/err" ] || fail "cluster $* warns: $(<"$folder/err")"
}

ends_with() {
	await_roles "$1"
	! health_says warning || fail "health still warns: $(<"$folder/health")"
}

spare_after=5s
peers_are 1 2 3
start 1 2 3
cluster_wait_leader >/dev/null || fail "no leader"
join 4
cluster spare 4
node_kill 3 TERM
await_roles "1:voter 2:voter 3:replaced 4:voter"
stop_all
mkdir "$folder/saved"
cp -a "$folder"/node[1-4] "$folder/saved"

spare_after=1h
begin "replace the old voter" 1 2 4
join 5
warns "the voters are now 1, 2 and 4" replace 3 5
ends_with "1:voter 2:voter 4:spare 5:voter"

begin "replace another voter" 1 2 3 4
await_health '^warning: spare 4 has replaced node 3 as a voter; the leader swaps them back'
eventually "$lockctl" health || fail "the warning changes the exit status"
join 5
warns "the voters are now 1, 4 and 5" replace 2 5
ends_with "1:voter 3:voter 4:spare 5:voter"

begin "replace the substitute" 1 2 3 4
join 5
warns "the voters are now 1, 2 and 5" replace 4 5
ends_with "1:voter 2:voter 3:voter 5:spare"

begin "rejoin with the same ID" 1 2 4
rm -r "$folder/node3"
join 3
await_health "node 3 .* its data directory is empty; run 'lockctl cluster remove 3'"
expect_exit 0 "$lockctl" cluster remove 3
expect_text "$folder/err" "to undo it, start node 3 or a successor and run 'lockctl cluster add 3'; if that succeeds"
eventually candidates_are 3 || fail "node 3 is not waiting to be added"
warns "the voters are now 1, 2, 4 and 3" add 3
ends_with "1:voter 2:voter 3:voter 4:spare"

begin "add a voter" 1 2 3 4
join 5
warns "the voters are now 1, 2, 4 and 5" add 5
ends_with "1:voter 2:voter 3:voter 4:spare 5:voter"

begin "add a spare" 1 2 3 4
join 5
warns "the voters are now 1, 2 and 4" spare 5
ends_with "1:voter 2:voter 3:voter 4:spare 5:spare"

begin "remove the substitute" 1 2 3 4
warns "the voters are now 1 and 2" remove 4
ends_with "1:voter 2:voter 3:voter"

begin "restore the roles at once" 1 2 3 4
warns "the voters are now 1, 2, 3 and 4" promote 3
ends_with "1:voter 2:voter 3:voter 4:spare"

begin "exchange the two in one change" 1 2 3 4
is_silent change +3 -4
ends_with "1:voter 2:voter 3:voter"

begin "keep the roles" 1 2 3 4
is_silent prefer 3 0
is_silent add 1
is_silent address 3 --client-address "127.0.0.1:${client_port[3]}"
await_roles "1:voter 2:voter 3:replaced 4:voter"
is_silent spare 3
ends_with "1:voter 2:voter 3:spare 4:voter"

spare_after=5s
begin "swap back" 1 2 4
cluster prefer 3 100
cluster transfer 4
eventually "$lockctl" cluster move job --to 2 || fail "the lock does not move"
"$lockctl" lock job --ttl 1m -- sh -c "until [ -e '$folder/done' ]; do sleep 0.1; done" 2>"$folder/holder" &
holder=$!
eventually "$lockctl" show job || fail "the lock is not held"
start 3
ends_with "1:voter 2:voter 3:voter 4:spare"
eventually grep 'event=voter-restored voter=3 spare=4' "$folder/node1.log" || fail "the swap back is not logged"
for i in 1 4; do node_kill $i KILL; done
expect_exit 0 "$lockctl" lock other --wait $patience --timeout $patience -- true
touch "$folder/done"
wait $holder || fail "the holder has lost its lock: $(<"$folder/holder")"
echo ok

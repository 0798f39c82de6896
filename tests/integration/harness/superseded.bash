# SPDX-License-Identifier: Apache-2.0
# Sourced by the tests in which a cluster meets a recovered or restored one.
# shellcheck source=tests/integration/harness/test.bash
. "$(dirname "${BASH_SOURCE[0]}")/test.bash"

# offline NODE COMMAND ARGUMENT…: runs `lockd recover` or `lockd restore` with the directory and addresses of a node.
offline() {
	"$bin/lockd/lockd" "${@:2}" --node "$1" --data "$folder/node$1" --listen-peer "127.0.0.1:${peer_port[$1]}" \
		--listen-client "127.0.0.1:${client_port[$1]}" --yes
}

# drill NODE COMMAND ARGUMENT…: a drill must record another client address than the node's own.
drill() {
	expect_exit 64 offline "$@" --drill
	expect_text "$folder/err" "drill cannot use the client address of node $1"
	local -a client_port=([$1]=1)
	expect_exit 0 offline "$@" --drill
	! grep 'lockd reset' "$folder/out" || fail "a drill advises to reset the running cluster"
}

# These options extend the time limit for the old members' answers, so that a busy machine cannot exceed it.
patient=(--election-ms-max $((patience * 500)))

# expect_refusal NODE COMMAND ARGUMENT…: the command finds the old cluster's leader.
expect_refusal() {
	expect_exit 69 offline "$@" "${patient[@]}"
	expect_text "$folder/err" 'nothing was changed: the old cluster is still serving .*--drill.*--supersede'
}

# via "NODE…" ARGUMENT…: runs lockctl with the endpoints of these nodes.
via() {
	local i list=''
	for i in $1; do list+="${list:+,}127.0.0.1:${client_port[i]}"; done
	"$bin/cli/lockctl" --endpoints "$list" "${@:2}"
}

# await_log NODE PATTERN
await_log() { eventually grep -qE -- "$2" "$folder/node$1.log" || fail "node $1 does not log '$2'"; }

# await_superseded NODE SUCCESSOR: the node has stopped, because the successor was found at the other node's address.
await_superseded() {
	await_log "$1" "superseded: node=$1 successor=127.0.0.1:${peer_port[$2]} .*lockd reset"
	eventually test -s "$folder/node$1/superseded" || fail "the directory of node $1 is not marked"
	expect_exit 69 via "$1" lock refused --try --timeout 1s -- true
}

# expect_serving "NODE…": these nodes grant a lock, and none of them has stopped.
expect_serving() {
	local i
	eventually via "$1" lock granted --try -- true || fail "the nodes $1 grant no lock"
	for i in $1; do [ ! -e "$folder/node$i/superseded" ] || fail "node $i has stopped"; done
}

# add_node NODE OPTION…
add_node() {
	eventually candidates_are "$1" || fail "node $1 does not wait to be added"
	eventually "$bin/cli/lockctl" cluster add "$@" || fail "node $1 cannot be added"
}

forget_logs() { truncate --size 0 "$folder"/node*.log; }

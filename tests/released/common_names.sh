#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# common_names.sh BUILD VERSION: the release takes the first of several common names for the principal, and the present
# nodes join them. Follows the upgrade steps of CHANGELOG.md for such certificates.
. "$(dirname "$0")/release.bash"
cluster_begin "$(realpath "$1")" 3
use_release "$2"
unpack old
cd "$folder" || exit 1

# issue NAME SUBJECT OPTION…
issue() {
	expect_exit 0 openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -noenc -keyout "$1.key" \
		-out "$1.crt" -utf8 -subj "$2" "${@:3}"
}
leaf=(-CA ca.crt -CAkey ca.key -addext basicConstraints=CA:FALSE)
issue ca /CN=corp
issue node /CN=node "${leaf[@]}" -addext extendedKeyUsage=serverAuth,clientAuth -addext subjectAltName=IP:127.0.0.1
issue ann '/DC=corp/CN=Users/CN=Ann Admin' "${leaf[@]}" -addext extendedKeyUsage=clientAuth
issue zoe '/DC=corp/CN=Users/CN=Zoë, R\/D+UID=zoe' "${leaf[@]}" -addext extendedKeyUsage=clientAuth
tls=(--tls require --tls-ca ca.crt --tls-cert node.crt --tls-key node.key)
export LOCKD_TLS_CA=ca.crt LOCKD_TLS_CERT=ann.crt LOCKD_TLS_KEY=ann.key
as_zoe() { LOCKD_TLS_CERT=zoe.crt LOCKD_TLS_KEY=zoe.key "$@"; }
new_principal() {
	bash -c "$(sed -n '/^ *openssl x509 -in FILE .*sep_multiline/{s/FILE/"$0"/; N; p}' "$released/../../CHANGELOG.md")" "$1"
}
upgrade() {
	node_kill "$1" TERM
	node_start "$1" "${tls[@]}" || fail "node $1 does not start"
	eventually states_agree 3 || fail "node $1 does not catch up"
}
# expect_principal NODE PRINCIPAL: makes the node the leader, and checks that both users can work.
expect_principal() {
	eventually lockctl cluster transfer "$1" || fail "the leadership is not transferred"
	expect_exit 0 as_zoe old_lockctl lock zoe -- env -u LD_LIBRARY_PATH "$bin/cli/lockctl" session ls --json
	expect_exit 0 jq -e --arg want "$2" 'any(.. | .principal?; . == $want)' <<<"$(cat out)"
	expect_exit 0 old_lockctl rule set node see
}

for i in 1 2 3; do old_node_start $i "${tls[@]}" || fail "node $i does not start"; done
cluster_wait_leader >/dev/null || fail "no leader"
expect_exit 0 old_lockctl rule set Users all

# Step 1: add rules for the new principals.
expect_exit 0 old_lockctl rule set "$(new_principal ann.crt)" all
expect_exit 0 old_lockctl rule set "$(new_principal zoe.crt)" see,lock

# Step 2: upgrade the nodes. A holder loses its session under an upgraded leader, and a campaign starts again.
eventually lockctl cluster transfer 1 || fail "the leadership is not transferred"
lockctl_of_release=(env "LD_LIBRARY_PATH=$old/client-lib" "$old/cli/lockctl") # The cleanup cannot end a function.
"${lockctl_of_release[@]}" lock job --ttl 5s -- sleep 600 2>job.log &
job=$!
"${lockctl_of_release[@]}" campaign service a --forever --ttl 5s -- sleep 600 2>service.log &
eventually lockctl show job && eventually lockctl leader service || fail "the holders do not start"
upgrade 3
expect_principal 3 'Users/Zoë, R\/D'
eventually has_ended $job || fail "the holder is not stopped"
is_elected_again() {
	lockctl session ls --json | jq -e '[.. | .principal? // empty] == ["Users/Ann Admin"]' && lockctl leader service
}
eventually is_elected_again || fail "the campaign does not continue: $(cat service.log)"
expect_principal 2 Users
upgrade 1
upgrade 2
expect_principal 1 'Users/Zoë, R\/D'

# Step 3: remove the rules of the former principal.
expect_exit 0 lockctl rule remove Users
expect_exit 77 as_zoe lockctl rule set node all
expect_principal 2 'Users/Zoë, R\/D'
echo ok

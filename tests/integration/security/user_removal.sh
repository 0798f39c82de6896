#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# user_removal.sh BUILD: `lockctl rule remove` names the rules, leases and sessions that a principal keeps in three
# groups, and its commands work as printed. The rule for the hosts draws no advice.
# shellcheck source=tests/integration/harness/test.bash
. "$(dirname "$0")/../harness/test.bash"
cluster_begin "$(realpath "$1")" 1
cd "$folder" || exit 1
PATH=$bin/cli:$PATH
echo "peer = 1 127.0.0.1:${peer_port[1]} 127.0.0.1:${client_port[1]}" >lockd.conf
expect_exit 0 lockctl cert nodes lockd.conf
for user in admin ci ci2; do expect_exit 0 lockctl cert user "$user"; done
export LOCKD_TLS_CA=$folder/lockd-certs/ca.crt
export LOCKD_TLS_CERT=$folder/lockd-certs/users/admin/user.crt LOCKD_TLS_KEY=$folder/lockd-certs/users/admin/user.key
as() { LOCKD_TLS_CERT=lockd-certs/users/$1/user.crt LOCKD_TLS_KEY=lockd-certs/users/$1/user.key lockctl "${@:2}"; }
quietly() {
	expect_exit 0 lockctl "$@"
	[ ! -s err ] || fail "lockctl $*: $(cat err)"
}
node_start 1 --groups 3 --tls require --tls-ca "$LOCKD_TLS_CA" --tls-cert lockd-certs/nodes/1/node.crt \
	--tls-key lockd-certs/nodes/1/node.key
eventually lockctl rule set user:admin all || fail "cannot set the first rule"

quietly rule set 'host:*' see,lock,admin
quietly rule set host:n1.example see,lock,admin
quietly rule set user:ci see,lock
quietly rule set user:ci2 see,lock
quietly rule ls
for prefix in deploy/ "it's \$(x)/" $'-\xe2\x80\xae/'; do
	expect_exit 0 lockctl rule set -- user:ci see,lock "$prefix"
	for principal in user:admin 'host:\*' host:n1.example user:ci2; do expect_text err "$principal has lost"; done
done
expect_exit 0 lockctl rule set user:admin all deploy/

for i in {1..11}; do expect_exit 0 as ci lease acquire "job$i" --ttl 10m; done
expect_exit 0 as ci2 lease acquire other --ttl 10m
as ci lock running --ttl 10m >/dev/null 2>&1 &
eventually lockctl show running || fail "the session holds no lock"

run_printed_commands() {
	sed -n 's/.*, run: //p' err | sed 's/session end .*/& --now/' >commands
	bash -e commands >ran 2>&1 || fail "$(cat commands ran)"
}
expect_exit 0 lockctl rule remove user:ci
cat err
expect_text err 'warning: user:ci still has a rule for the prefix deploy/; to remove it, run: lockctl rule remove user:ci deploy/$'
expect_text err "prefix it's .*; to remove it and let the rules for shorter prefixes apply there, run: "
[ "$(grep -c 'still has a lease on job.*run: lockctl session end [0-9.]*$' err)" -eq 10 ] || fail "$(cat err)"
expect_text err 'user:ci has 12 leases and sessions in all'
expect_text err 'would inherit these'
! grep -F -e other -e $'\xe2\x80\xae' err || fail "another user's lease, or an unescaped name"
run_printed_commands

expect_exit 1 lockctl rule remove user:ci
expect_text err 'still has a lease on job'
expect_text err 'still has a session that holds running;'
! grep 'still has a rule' err || fail "a rule remains"
run_printed_commands
expect_exit 1 lockctl rule remove user:ci
! grep warning err || fail "something remains"
expect_exit 0 lockctl show other

# An administrator without the permission to list sessions can still remove a rule.
expect_exit 0 lockctl rule set user:ci admin
expect_exit 0 as ci rule remove user:ci2
expect_text err 'warning: cannot list all leases and sessions of user:ci2'
echo ok

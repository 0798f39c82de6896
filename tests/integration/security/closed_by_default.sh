#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# closed_by_default.sh BUILD: a node opens no port without a request, and a cluster with TLS begins with rules.
. "$(dirname "$0")/../harness/test.bash"
cluster_begin "$(realpath "$1")" 3
cd "$folder" || exit
lockd=$bin/lockd/lockd
export XDG_STATE_HOME=$folder/state
for i in 1 2 3; do echo "peer = $i 127.0.0.1:${peer_port[i]} 127.0.0.1:${client_port[i]}"; done >peers.conf
expect_exit 0 "$lockctl" cert nodes peers.conf
for user in admin app; do expect_exit 0 "$lockctl" cert user $user; done
for i in 1 2 3; do
	printf "tls-%s = $folder/lockd-certs/nodes/$i/%s\n" ca ca.crt cert node.crt key node.key >$i.conf
done
as() {
	"$lockctl" --tls-ca lockd-certs/ca.crt --tls-cert "lockd-certs/users/$1/user.crt" \
		--tls-key "lockd-certs/users/$1/user.key" "${@:2}"
}
refuses() { # MESSAGE OPTION...
	expect_exit 64 "$lockd" --check-config "${@:2}"
	expect_text err "$1"
	expect_exit 64 timeout $patience "$lockd" "${@:2}"
	expect_text err "$1"
}
health_warns() { "$@" health >report && grep -q "^warning: .*$warning" report; }

for option in --listen-client={0.0.0.0,'[::]','*',192.0.2.1}:0 --listen-peer=0.0.0.0:0 '--peer=1 192.0.2.1:1 192.0.2.1:2'; do
	refuses "not a loopback address.*'lockctl setup hosts'.*'tls = off'" "$option"
	expect_exit 0 "$lockd" --check-config "$option" --tls off
done
expect_exit 0 "$lockd" --check-config --listen-client localhost:0
[ ! -e state ] || fail "a refused node has created a data directory"
for rule in user:app 'user:app everything' '* see' 'user:app see app/*' 'user:app see app/ --limit locks=1' \
	'user:app see --limit 5' 'user:app see --max-hold' 'user:app see a b' "user:app see 'app/'"; do
	refuses '^lockd: --first-rule ' --first-rule "$rule"
done

# An open node says so. Its data needs a decision when TLS files appear, and gets no rule from a switch to TLS.
peers_are 1
endpoints_are 1
"$lockd" --data node1 --tls off --listen-client "0.0.0.0:${client_port[1]}" "${peer_flags[@]}" 2>node1.log &
open=$!
warning='the cluster is open to the network'
eventually health_warns "$lockctl" || fail "health does not warn of an open cluster"
expect_exit 0 "$lockctl" lease acquire kept value --ttl 10m
kill $open && wait $open
refuses "has run without TLS; set 'tls = off'" --config 1.conf --data node1
RUNTIME_DIRECTORY=$folder refuses "set 'listen-local = off'" --config 1.conf --data node1 --tls require
node_start 1 --config 1.conf --tls require --first-rule 'user:app see'
warning='the cluster has no access rule'
eventually health_warns as app || fail "health does not warn of a cluster without rules"
expect_exit 0 as app backup unruled.backup
node_kill 1 TERM

# A restore keeps the absence of rules, and the restored node needs no further settings.
rm -r node1
expect_exit 0 "$lockd" restore unruled.backup --config 1.conf --data node1 "${peer_flags[@]}" --yes
RUNTIME_DIRECTORY=$folder node_start 1 --config 1.conf --first-rule 'user:app see'
expect_exit 0 as app rule test me admin x --timeout $patience
expect_text out 'there are no rules'
[ ! -e socket ] || fail "a node with TLS has a Unix socket"
node_kill 1 TERM

# A recovery replays the log, here without a checkpoint, and keeps the first rules.
rm -r node1
node_start 1 --config 1.conf --first-admin user:app
eventually as app lease acquire secret value --ttl 10m || fail "the first-admin cannot lock"
node_kill 1
expect_exit 0 "$lockd" check node1
expect_text out 'admins +user:app$'
expect_exit 0 "$lockd" recover --config 1.conf --data node1 "${peer_flags[@]}" --yes
node_start 1 --config 1.conf
expect_exit 77 as admin backup copy --timeout $patience
node_kill 1 TERM

# Empty disks give a closed cluster in every group, also after a restart.
rm -r node1
peers_are 1 2 3
endpoints_are 1 2 3
export LOCKD_CONF_FIRST_RULE=$'user:ci see\r\n\nuser:ci see,lock --limit sessions=2,locks=3\n user:ci lock deploy/ --recursive --max-hold=1h\n'
for i in 1 2 3; do node_start $i --config $i.conf --groups 3; done
eventually as admin lease acquire secret value --ttl 10m || fail "the administrator cannot lock"
for i in 1 2 3; do node_kill $i; done
for i in 1 2 3; do node_start $i --config $i.conf; done
expect_exit 0 as admin health --wait $patience
! grep warning out || fail "health warns of a closed cluster"
expect_exit 0 as admin rule ls --json
[ "$(jq -c '[.rules[] | [.principal, .rights, .locks, .max_hold_ms, .recursive]]' out)" = \
	'[["user:admin","see,lock,break,admin",0,0,true],["user:ci","see,lock",3,0,false],["user:ci","lock",0,3600000,true]]' ] ||
	fail "the first rules are $(cat out)"
expect_exit 0 as admin lock deploy/web --try -- true
for command in 'lock '{a,b,c,d,e,f}' --try -- true' 'show secret' 'backup copy' 'rule set user:app all'; do
	# shellcheck disable=SC2086 # The variable holds several arguments.
	expect_exit 77 as app $command
	expect_text err "identified as user:app; ask user:admin, the cluster's first-admin"
done
expect_exit 69 "$lockctl" --timeout 1s ls
expect_exit 0 as admin rule remove user:ci
expect_exit 0 as admin rule remove user:ci deploy/
expect_exit 77 as admin rule remove user:admin
expect_exit 77 as app show secret
expect_exit 0 as admin rule set anybody all
expect_exit 0 as app show secret
expect_text out value

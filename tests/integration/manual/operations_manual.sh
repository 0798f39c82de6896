#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# operations_manual.sh BUILD SOURCE: runs every procedure of OPERATIONS, RECOVERY, SHARDING and lockd(8) as printed, on
# five hosts that each boot systemd and use the installed unit and configuration. The test fails if a document contains
# a code block or a command that it has not run.
# shellcheck source=tests/integration/harness/systemd_hosts.bash
. "$(dirname "$0")/../harness/systemd_hosts.bash"
build=$(realpath "$1") source=$(realpath "$2")
hosts_begin "$build" "$source"
procedures=$source/tests/integration/manual/procedures.py
documents=("$source"/docs/{OPERATIONS,RECOVERY,SHARDING}.md "$source/docs/man/lockd.8.scd")
conf=/etc/lockd/lockd.conf data=/var/lib/lockd out=$work/out

fail() {
	echo "FAILED: $*" >&2
	tail -n 30 "$out" >&2
	for i in 1 2 3 4 5; do
		echo "--- host $i" >&2
		here "$i" journalctl --no-pager --output cat -n 12 -u lockd >&2
	done
	exit 1
}

# block HOST NAME [STATUS]: runs a code block of a document. procedures.py describes the names.
block() {
	local status=0
	echo "block $2" >>"$work/ran"
	here "$1" bash -ex -o pipefail "/shared/blocks/$2" >"$out" 2>&1 </dev/null || status=$?
	[ "$status" = "${3:-0}" ] || fail "$2 exits with status $status on host $1"
}

# exits STATUS HOST COMMAND...: runs a command that may appear in a document's running text.
exits() {
	local status=0
	echo "command ${*:3}" >>"$work/ran"
	here "${@:2}" >"$out" 2>&1 </dev/null || status=$?
	[ "$status" = "$1" ] || fail "'${*:3}' exits with status $status on host $2"
}

on() { exits 0 "$@"; }
await() { eventually "$@" || fail "timed out: $*"; }
printed() { grep -qE -- "$1" "$out" || fail "the output lacks '$1'"; }
logged() { here "$1" journalctl --output cat -u lockd | grep -qE -- "$2"; }
section() { echo "$SECONDS s: $*"; }
members() { here 1 lockctl --timeout 1s cluster members --json | jq -e "$1"; }
is_waiting() { members "any(.candidates[]; .node == $1)"; }
is_healthy() { here 1 lockctl --timeout 1s health; }
is_held() { here 1 lockctl show "$1"; }
# shellcheck disable=SC2016 # The child expands the variable.
token() { here 1 lockctl lock job --wait $patience -- sh -c 'echo $LOCKD_TOKEN'; }

has_members() {
	await members "[.members[].node] | sort == [$1]"
	await is_healthy
}

add() {
	for node; do
		await is_waiting "$node"
		on 1 lockctl cluster add "$node"
	done
}

# configure HOST NODE PEER...: adds the node's ID, the peers and $settings to the installed configuration.
configure() {
	{
		cat "$work/installed$conf"
		echo "node = $2"
		for peer in "${@:3}"; do echo "peer = $peer 10.0.0.$peer:7601 10.0.0.$peer:7600"; done
		printf '%s\n' "${settings[@]}"
	} | here "$1" tee "$conf" >/dev/null
}

add_the_other_nodes() {
	for i in 2 3; do block "$i" "RECOVERY/Add the other nodes.1"; done
	for i in 2 3; do await is_waiting "$i"; done
	block 1 "RECOVERY/Add the other nodes.2"
}

keeps_ownership() {
	on "$1" find "$data/" -user root
	[ ! -s "$out" ] || fail "files of host $1 belong to root"
}

# Nodes 1 to 3 are one cluster: none grants a lock that another has granted, and its tokens exceed the old cluster's.
is_one_new_cluster() {
	has_members 1,2,3
	block 1 "RECOVERY/The waiting period.1"
	[ "$(token)" -gt "$old_token" ] || fail "the fencing token has not increased"
	for i in 2 3; do
		exits 42 1 lockctl --endpoints 10.0.0.1 lock job -- \
			lockctl --endpoints "10.0.0.$i" lock job --try -E 42 -- true
	done
	old_token=$(token)
}

# Replaces a node's data with an older copy, as restoring a disk snapshot does. The unit keeps restarting the node.
roll_back() {
	on "$1" sh -ec "systemctl stop lockd; rm -rf /srv/copy; cp -a $data/ /srv/copy; systemctl start lockd"
	token >/dev/null
	await members "any(.members[]; .role == \"leader\") and all(.members[]; (.lag // 0) == 0)"
	await is_healthy
	on "$1" sh -ec "systemctl stop lockd; rm -r $data/*; cp -a /srv/copy/* $data/"
	on "$1" systemctl start --no-block lockd # The peers can refuse the node before systemd has seen it ready.
	await here "$1" test -e "$data/old-copy"
}

# corrupt HOST [DIRECTORY]: leaves the data as a node does that exits after a failed read.
corrupt() { on "$1" sh -ec "systemctl stop lockd; echo 'a read failed' >${2:-$data}/found-damaged"; }

touch "$out"
"$procedures" extract "$work/shared/blocks" "${documents[@]}" || exit 1
{
	printf 'block lockd/LOGGING.%s\n' 1 2 3 4 # These blocks show log lines.
	printf 'block lockd/Expired holders.%s\n' 1 2
	printf 'block lockd/Grants.%s\n' 1 2
	printf 'block lockd/%s.1\n' 'SHARED LIMITS' 'Long iterations'
	echo "block OPERATIONS/Memory.1" # This one shows a formula.
	echo "block OPERATIONS/Monitor.1" # This one shows output.
	printf 'block RECOVERY/Restore onto new machines.%s\n' 1 2 # setup_manual.sh runs these, and grow_manual.sh the rest.
	printf 'block OPERATIONS/Grow one node to three.%s\n' 1 2 3 4
	printf 'block OPERATIONS/Stop and start the whole cluster.%s\n' 1 2
	echo "command lockctl setup hosts n2.example n3.example"
} >"$work/ran"
for i in 1 2 3 4 5; do
	host_create "$i"
	ip -n "host$i" address add "10.0.0.1$i/24" dev eth0
	echo "endpoints = 10.0.0.1,10.0.0.2,10.0.0.3" >"$work/$i/root/etc/lockd/lockctl.conf"
	host_boot "$i"
done
for i in 1 2 3 4 5; do host_await "$i"; done

section "Start a node by hand"
settings=('tls = off' 'listen-metrics = 0.0.0.0:7602' 'reserve-mib = 1')
configure 2 1 1 2 3
on 2 systemd-run --unit by-hand --working-directory /srv bash /shared/blocks/lockd/EXAMPLES.1
echo "block lockd/EXAMPLES.1" >>"$work/ran"
await here 2 bash -c ': </dev/tcp/10.0.0.2/7600'
on 2 systemctl stop by-hand

section "Bootstrap, after a start without configuration"
block 1 "lockd/BOOTSTRAPPING A CLUSTER.1"
on 1 lockctl --endpoints 127.0.0.1 lock job --wait $patience -- true
exits 74 1 lockd reset --config $conf --yes
printed "in use by process"
on 1 systemctl stop lockd
exits 66 1 lockd reset --yes
printed "specify --config $conf"
exits 64 1 lockd reset --config $conf
# The service gets its TLS files from systemd. The offline commands must work without them.
configure 5 5 1 2 3 4 5
on 5 cp $conf .
on 5 lockctl cert nodes lockd.conf --also lockd.example
on 5 mv lockd-certs /shared
settings[0]='tls = accept'
for i in 1 2 3 4 5; do
	on "$i" sh -ec "cd /shared/lockd-certs/nodes/$i
		for f in *; do install -D -m 600 \$f /etc/credstore/lockd.\$f; done"
done
for i in 1 2 3; do configure "$i" "$i" 1 2 3; done
block 1 "lockd/BOOTSTRAPPING A CLUSTER.2"
printed "moved to $data/previous-1"
keeps_ownership 1
for i in 1 2 3; do block "$i" "lockd/BOOTSTRAPPING A CLUSTER.1"; done
has_members 1,2,3
exits 64 2 lockd reset --config $conf --yes
printed "specify one of the two directories"
on 2 rm -r /root/.local/state/lockd

section "Load balancer"
echo "block OPERATIONS/Load balancers.1" >>"$work/ran"
if command -v haproxy >/dev/null; then
	on 5 systemd-run --unit balancer haproxy -f "/shared/blocks/OPERATIONS/Load balancers.1"
	await here 4 lockctl --endpoints 10.0.0.5 lock job --try -- true
	on 5 systemctl stop balancer
else
	echo "skipped: the load balancer's configuration needs haproxy"
fi

section "Replace, remove and add nodes"
configure 4 4 4 1
on 4 systemctl start lockd
await is_waiting 4
block 1 "OPERATIONS/Add, replace and remove nodes.1"
has_members 1,3,4
await members '.members[] | select(.role == "leader") | .node == 4'
on 1 lockctl cluster add 4 --peer-address 10.0.0.4:7601
on 1 lockctl cluster remove 2
block 2 "OPERATIONS/Add, replace and remove nodes.2"
on 2 systemctl start lockd
add 2

section "Rejoin after a rollback"
roll_back 3
block 1 "OPERATIONS/Rejoin with the same ID.1"
block 3 "OPERATIONS/Rejoin with the same ID.2"
await is_waiting 3
block 1 "OPERATIONS/Rejoin with the same ID.3"
has_members 1,2,3,4

section "Add a cloned machine"
on 3 sh -ec "systemctl stop lockd; cp -a $data/ /shared/clone; systemctl start lockd"
on 5 sh -ec "install -d -m 700 /var/lib/private; mv /shared/clone /var/lib/private/lockd; ln -s private/lockd $data"
block 5 "lockd/RESETTING A NODE.1"
configure 5 5 5 1
on 5 systemctl start lockd
add 5

section "Spares"
on 1 lockctl cluster demote 5
block 1 "OPERATIONS/Spares.1"
await members '.members[] | select(.node == 5) | .spare'
on 1 lockctl cluster promote 5
on 1 lockctl cluster demote 2
on 1 lockctl cluster spare 2
block 1 "OPERATIONS/Spares.2"
await members '[.members[] | select(.role == "learner") | [.node, .spare]] == [[5, true]]'
on 1 lockctl cluster promote 5

section "Check and repair"
block 2 "lockd/CHECKING A DATA DIRECTORY.1"
printed "node 2 .*this directory"
corrupt 2
on 2 systemctl start lockd
await logged 2 "restored: caught up"
has_members 1,2,3,4,5

section "Deleted data"
on 1 systemd-run --unit survivor lockctl lock survivor -- sleep 600
await is_held survivor
survivor=$(here 1 lockctl show survivor --json | jq .token)
on 1 lockctl cluster change -4 -5
on 1 rm $data/raft.db
on 2 sh -c "rm -r $data/*"
on 3 rm -r /var/lib/private/lockd
all_lack_data() { here 1 lockctl health --json | jq -e '[.excluded[].cause] == [range(3) | "data-missing"]'; }
await all_lack_data
block 1 "RECOVERY/Deleted data.1"
on 1 lockctl backup --verify /var/tmp/lockd-rescue.backup
for i in 1 2 3; do
	on 1 lockctl cluster remove "$i"
	if [ "$i" = 1 ]; then block 1 "OPERATIONS/Rejoin with the same ID.2"; else on "$i" systemctl restart lockd; fi
	add "$i"
done
for i in 4 5; do block "$i" "OPERATIONS/Rejoin with the same ID.2"; done
add 4 5
has_members 1,2,3,4,5
[ "$(here 1 lockctl show survivor --json | jq .token)" = "$survivor" ] || fail "the holder has lost its lock"
on 1 systemctl stop survivor

section "Upgrade and monitor"
invocation=$(here 3 systemctl show --property InvocationID lockd)
printf 'block OPERATIONS/%s\n' Upgrade.{1,3} Downgrade.1 >>"$work/ran" # packaging/upgrade.sh runs these.
block 3 "OPERATIONS/Upgrade.2"
[ "$(here 3 systemctl show --property InvocationID lockd)" != "$invocation" ] || fail "node 3 was not restarted"
on 3 systemctl reload lockd
block 1 "OPERATIONS/Upgrade.4"
on 1 lockctl status --output node,machine
on 1 lockctl ls --read stale
on 1 systemd-run --unit holder lockctl lock held -- sleep 600
await is_held held
on 1 lockctl why held
on 1 lockctl history held
echo "command lockctl top" >>"$work/ran"
on 1 sh -c "echo q | TERM=xterm script -ec 'lockctl top' /dev/null"
on 1 lockctl revoke held
on 1 systemd-run --unit evicted lockctl lock evicted -- sleep 600
await is_held evicted
on 1 lockctl session end "$(here 1 lockctl show evicted --json | jq -r .session)" --now
on 1 lockctl lock nightly --once-per 1h -- true
on 1 lockctl wake nightly
on 1 bash -c 'exec 3<>/dev/tcp/10.0.0.1/7602; printf "GET /metrics HTTP/1.0\r\n\r\n" >&3; cat <&3'
while read -r metric; do
	printed "^# TYPE $metric "
done < <(grep -oE 'lockd_[a-z_]+' "${documents[0]}" | grep -vx -e lockd_session_open -e lockd_session_set_margin \
	-e 'lockd_gateway_.*' | sort -u)

section "Shard and back up"
block 1 "SHARDING/Add Raft groups.1"
[ "$(here 1 lockctl cluster groups jobs/import --json | jq .place.group)" = 2 ] || fail "jobs/import has not moved"
await is_healthy
block 1 "SHARDING/Replication factor.1"
block 1 "OPERATIONS/Back up.1"
block 2 "OPERATIONS/Daily backups.1"
on 2 systemctl disable --now lockd-backup.timer
block 2 "OPERATIONS/Daily backups.2"
# shellcheck disable=SC2016 # The child expands the variable.
on 2 sh -ec 'for file in /var/backups/lockd/*.backup /lockd-2*; do lockctl backup --verify $file; done'
on 1 sh -ec 'mkdir /srv/backup; mv /lockd-2* /srv/backup/lockd-2026-11-22; cp -a /srv/backup /shared'
block 1 "RECOVERY/Practise a recovery.1"
real_token=$(token)
block 1 "RECOVERY/Practise a recovery.2"
printed '^ *3 +1 +[1-9]' # The copy has the third group, with its slots.
[ "$(grep -xE '[0-9]+' "$out")" -gt "$real_token" ] || fail "the copy's fencing token is not above the cluster's"
on 1 lockd check /srv/drill
await is_healthy

section "Recover one group"
for i in 4 5; do ip link set "port$i" down; done
for i in 4 5; do on "$i" systemctl stop lockd; done
lacks_quorum() { here 1 lockctl --timeout 1s health | grep -i 'group 3'; }
await lacks_quorum
block 1 "RECOVERY/Recover one group.1"
on 1 lockctl cluster resume --yes
has_members 1,2,3
on 1 lockctl lock jobs/import --wait $patience -- true
old_token=$(token)

# The restore precedes the recoveries, because it would need --epoch within minutes after them.
section "Restore"
for i in 1 2 3; do block "$i" "RECOVERY/Restore a backup.1"; done
# This host has no backup, and a terminal continues after an error.
exits 66 2 bash "/shared/blocks/RECOVERY/Restore a backup.2"
exits 3 2 systemctl is-active lockd
block 1 "RECOVERY/Restore a backup.2"
keeps_ownership 1
add_the_other_nodes
is_one_new_cluster

section "Recover the whole cluster"
for i in 3 2 1; do block "$i" "RECOVERY/Recover from quorum loss.1" 64; done
printed "^last entry"
keeps_ownership 1
for i in 2 3; do block "$i" "RECOVERY/Recover from quorum loss.2"; done
block 1 "RECOVERY/Recover from quorum loss.3"
add_the_other_nodes
is_one_new_cluster

section "Undo a recovery that has stopped a healthy cluster"
on 3 systemctl stop lockd
block 3 "RECOVERY/Recover from quorum loss.3" 69
printed "the old cluster is still serving"
on 3 sh -ec "lockd recover --config $conf --supersede --yes; systemctl start lockd"
for i in 1 2; do await here "$i" test -e "$data/superseded"; done
on 1 systemctl restart lockd
exits 69 1 lockctl --endpoints 10.0.0.1,10.0.0.2 health
printed "has replaced its cluster"
block 3 "lockd/RESETTING A NODE.1"
for i in 1 2; do block "$i" "RECOVERY/Undo a recovery.1"; done
for i in 1 2; do block "$i" "RECOVERY/Undo a recovery.2"; done
block 1 "OPERATIONS/Rejoin with the same ID.1"
on 3 systemctl start lockd
add 3
has_members 1,2,3

section "Recover from a rolled-back copy, as in lockd(8)"
roll_back 3
block 3 "lockd/Rolled-back or cloned directory.1"
block 3 "RECOVERY/Recover from quorum loss.1" 64
printed "^last entry"
for i in 1 2; do block "$i" "lockd/RESETTING A NODE.1"; done
block 3 "RECOVERY/Recover from quorum loss.3"
for i in 1 2; do on "$i" systemctl start lockd; done
add 1 2
is_one_new_cluster

section "Undo a reset"
block 1 "lockd/RESETTING A NODE.1"
previous=$(grep -oE "$data/previous-[0-9]+" "$out")
on 1 sh -ec "echo 'data = $previous' >>$conf; systemctl start lockd"
has_members 1,2,3

section "Recover from the files that a repair has set aside"
corrupt 1 "$previous"
for i in 2 3; do corrupt "$i"; done
for i in 1 2 3; do on "$i" systemctl start lockd; done
await logged 2 "not bootstrapping a cluster.*were corrupt"
on 2 rm "$data/damaged-1/found-damaged" # The fault was transient, so these files are intact.
block 2 "lockd/Corruption and automatic repair.1"
on 2 sh -c "echo 'data = $data/damaged-1' >>$conf"
for i in 1 3; do block "$i" "lockd/RESETTING A NODE.1"; done
block 2 "RECOVERY/Recover from quorum loss.3"
for i in 1 3; do on "$i" systemctl start lockd; done
add 1 3
is_one_new_cluster

section "Change all addresses"
for i in 1 2 3; do
	on "$i" systemctl stop lockd
	on "$i" sed -i -E '/^peer/s/10\.0\.0\./&1/g; s/^tls = .*/tls = off/' $conf
	on "$i" sh -c 'echo "endpoints = 10.0.0.11,10.0.0.12,10.0.0.13" >/etc/lockd/lockctl.conf'
done
for i in 1 2 3; do on "$i" systemctl start lockd; done
block 1 "lockd/Changing addresses.1"
await members '.members[] | select(.node == 3) | .peer_address == "10.0.0.13:7601"'

section "Restore on a machine where the service has never run"
for i in 1 2 3; do block "$i" "RECOVERY/Restore a backup.1"; done
ip link set port4 up
on 4 sh -ec "rm -r $data /var/lib/private/lockd; cp -a /shared/backup /srv"
block 4 "RECOVERY/Restore a backup.2"
on 4 lockctl --endpoints 10.0.0.4 cluster groups jobs/import --json
[ "$(jq .place.group "$out")" = 2 ] || fail "the service does not use the restored data"

section "Refuse to start without the disk"
on 4 sh -c "echo 'data = $data/unmounted/lockd/data' >>$conf"
exits 1 4 systemctl restart lockd
await logged 4 "cannot create the data directory"

"$procedures" verify "$work/ran" "${documents[@]}" || exit 1
section "Done"

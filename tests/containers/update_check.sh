#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# update_check.sh BUILD SOURCE: runs the script of the chart's hook against real nodes with two groups.
# shellcheck source=tests/integration/harness/sites.bash
. "$(dirname "$0")/../integration/harness/sites.bash"
sites_begin "$1" 1 2 3 4 5
script=$(cat "$2"/containers/chart/files/{stop-sidecars,update-check}.sh)
export NAME=lockd DOMAIN=test REPLICAS=5 MAINTENANCE=no WAIT_SECONDS=0 OVERRIDE=override
echo 'hosts: files' >"$folder/nsswitch.conf"

start() { site_node_start "$1" --groups 2 --reserve-mib 1 --listen-metrics "10.0.0.$1:7602"; }
# Only the pods of these nodes have addresses.
pods_are() {
	echo 10.0.0.100 kubernetes.default.svc
	for node; do echo "10.0.0.$node lockd-$((node - 1)).test"; done
} >"$folder/hosts"
result_is() {
	# shellcheck disable=SC2016 # The inner shell expands them.
	unshare --mount sh -ec 'for file in hosts nsswitch.conf; do mount --bind "$0/$file" /etc/$file; done
		exec bash -c "$1"' "$folder" "$script" >"$folder/result" 2>&1
	[[ "$?:$(<"$folder/result")" =~ ^$1$ ]]
}
allows() { eventually result_is "0:${1:-}" || fail "the check does not pass as expected: $(<"$folder/result")"; }
refuses() { eventually result_is "1:.*$1.*override." || fail "no refusal with '$1': $(<"$folder/result")"; }
is_excluded() { grep -q "^lockd_voter_excluded{peer=\"$1\"" <(curl --noproxy '*' -s '10.0.0.[1-5]:7602/metrics'); }
stop() {
	node_kill "$1"
	eventually is_excluded "$1" || fail "node $1 still counts"
}
is_removed() { "$lockctl" cluster change "${@/#/-}" || members_are "$(seq -f %g:voter -s ' ' $(($1 - 1)))"; }
remove() {
	eventually "$lockctl" health || fail "the cluster is not healthy"
	eventually is_removed "$@" || fail "cannot remove $*"
	for node; do node_kill "$node"; done
	endpoints=$(cut -d, -f "-$(($1 - 1))" <<<"$endpoints")
	LOCKD_ENDPOINTS=$endpoints REPLICAS=$(($1 - 1))
}

echo "no DNS, a first installation, the end of a maintenance, and blocked connections"
: >"$folder/hosts"
refuses DNS
pods_are
allows
pods_are 1 2 3 4 5
allows
REPLICAS=3 refuses 'lockd-4 may be a member'
pods_are 6
REPLICAS=6 refuses 'no pod answers'

echo "five nodes"
pods_are 1 2 3 4 5
for i in 1 2 3 4 5; do start $i; done
eventually "$lockctl" health || fail "the cluster does not start"
MAINTENANCE=upgrade allows
MAINTENANCE=rollback refuses maintenance=true
MAINTENANCE=upgrade REPLICAS=4 refuses 'change -5'
node_kill 5
pods_are 1 2 3 4
REPLICAS=4 refuses 'lockd-4 is a member'
start 5
pods_are 1 2 3 4 5
stop 1
allows
node_kill 2
refuses 'lockd-0 does not count'
for i in 1 2; do start $i; done
remove 4 5

echo "three nodes"
allows
pods_are 1 2 3
stop 3
allows
node_kill 2
allows 'the cluster does not serve.*'
REPLICAS=1 refuses 'lockd-1 is a member'
start 3
refuses 'lockd-1 does not count'
MAINTENANCE=upgrade allows
start 2
hides_leader() { for i in 1 2 3; do pods_are $i && result_is '1:.*does not answer.*' && return; done; }
eventually hides_leader || fail "the check passes without the leader's metrics"

echo "two nodes, and a single node that grows"
pods_are 1 2 3
remove 3
refuses 'too few voters'
remove 2
allows
REPLICAS=3 allows

echo "sidecars"
for proxy in 15020/quitquitquit 4191/shutdown; do
	timeout "$patience" python3 -c 'import socket, sys
print(socket.create_server(("127.0.0.1", int(sys.argv[1]))).accept()[0].recv(99))' "${proxy%/*}" >"$folder/request" &
	is_stopped() { result_is 0: && grep "POST /${proxy#*/} " "$folder/request"; }
	eventually is_stopped || fail "the check does not stop the sidecar at $proxy"
	wait $!
done
echo ok

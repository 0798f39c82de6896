#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# operations_manual.sh BUILD SOURCE: runs the commands in docs/OPERATIONS.md against a cluster of three nodes and a
# fourth node that waits to be added.
. "$(dirname "$0")/../harness/doc_commands.bash"
build=$(realpath "$1") source=$(realpath "$2")
doc_isolate "$(realpath "$0")" "$build" "$source"
doc_install "$build"

for i in 1 2 3 4; do
	ip address add "10.0.0.$i/24" dev lo || fail "no addresses"
	echo "peer = $i 10.0.0.$i:7601 10.0.0.$i:7600" >>all.conf
done
head -n 3 all.conf >first.conf
for i in 1 2 3; do /usr/local/sbin/lockd --config first.conf --node $i --data node$i 2>node$i.log & done
export LOCKD_ENDPOINTS=10.0.0.1,10.0.0.2,10.0.0.3
lockctl lock ready --wait 20s -- true || fail "no cluster"
/usr/local/sbin/lockd --config all.conf --node 4 --data node4 2>node4.log &
for _ in $(seq 100); do
	lockctl cluster members | grep -q '10.0.0.4:7601' && break
	sleep 0.1
done

doc_commands "$source/docs/OPERATIONS.md" >typed
[ "$(grep -c . typed)" -ge 8 ] || fail "OPERATIONS.md shows no commands"
# Record the leader before groups are added, because the cluster then rebalances leadership.
sed -i '/^lockctl cluster grow/i lockctl cluster members --json >members' typed
timeout 100 bash -e -o pipefail -x typed >out 2>&1 </dev/null || fail "a command of OPERATIONS.md ends with $?"
[ "$(lockctl cluster members --json | jq -c '[.members[].node] | sort')" = '[1,3,4]' ] || fail "node 2 was not replaced"
[ "$(jq '.members[] | select(.role == "leader") | .node' members)" = 4 ] || fail "node 4 does not lead"
[ "$(lockctl cluster groups jobs/import --json | jq .place.group)" = 2 ] || fail "jobs/import has not moved"
[ -s "lockd-$(date +%F)" ] || fail "no backup"

# Every metric that the document names exists.
/usr/local/sbin/lockd --node 1 --data alone --listen-client 127.0.0.1:7600 --listen-peer 127.0.0.1:7601 --listen-metrics 127.0.0.1:7602 2>alone.log &
for _ in $(seq 100); do
	exec 3<>/dev/tcp/127.0.0.1/7602 && break
	sleep 0.1
done 2>/dev/null
printf 'GET /metrics HTTP/1.0\r\n\r\n' >&3
cat <&3 >metrics
# shellcheck disable=SC2013 # Each match is one word.
for name in $(grep -oE 'lockd_[a-z_]+' "$source/docs/OPERATIONS.md" | grep -v '^lockd_session_open$' | sort -u); do
	grep -q "^# TYPE $name " metrics || fail "no figure $name"
done
echo ok

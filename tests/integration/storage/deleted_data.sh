#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# deleted_data.sh BUILD: files are deleted, replaced and moved under running nodes. The nodes report it, holders keep
# their locks, and both remedies work even if all directories are gone: rejoining one node at a time, and a backup.
. "$(dirname "$0")/../harness/test.bash"
cluster_begin "$1" 3

start() { node_start "$1" --groups 2 --listen-metrics 127.0.0.1:0; }
get() { curl -sS -m 5 "http://$(grep -o 'listening metrics=.*' "$folder/node$1.log" | tail -n 1 | cut -d= -f2)/$2"; }
answers() { get "$1" "$2" | grep -qE -- "$3"; }
health() { $lockctl health --json | jq -e "$1"; }
await() { eventually "$@" || fail "timed out: $*: $($lockctl health)"; }
lack_data() { health "[.excluded[] | select(.cause == \"data-missing\") | .node] | sort == [$1]"; }
token_of() { $lockctl show "$1" --json | jq -r .token; }

for i in 1 2 3; do start $i; done
expect_exit 0 "$lockctl" health --wait $patience
$lockctl lock held{1..8} -- sleep 600 &
holder=$!
await "$lockctl" show held8
token=$(token_of held8)

# One node: each file counts, and the node recovers when the file returns.
await "$lockctl" cluster transfer 1
for file in superblock raft.db raft.db-wal state.db state.db-wal; do
	mv "$folder/node1/$file" "$folder/aside"
	await grep -q "a stop would lose it.*cannot find .*/$file: No such" "$folder/node1.log"
	mv "$folder/aside" "$folder/node1/$file"
	await answers 1 metrics '^lockd_data_missing 0'
	await health '.health == "ok"'
done
mv "$folder/node1" "$folder/aside"
cp -a "$folder/aside" "$folder/node1"
await lack_data 1
await health '.failure_tolerance == 0 and all(.groups[]; .leader != 1)'
for i in 1 2; do expect_exit 1 "$lockctl" health --can-stop $i; done
expect_text "$folder/out" "^node 1 is running on data that was deleted, replaced or hidden; .*'lockctl backup FILE'"
expect_text "$folder/out" "^warning: node 1 cannot restart, .*'Deleted data' in RECOVERY.md"

# All nodes. A load balancer or a liveness probe must not take them away.
rm -r "$folder"/node[123] "$folder/aside"
await lack_data 1,2,3
for i in 1 2 3; do
	await answers $i metrics '^lockd_data_missing 1'
	await answers $i readyz '^ok'
	await answers $i healthz '^ok'
	expect_exit 1 "$lockctl" health --can-stop $i
done
expect_exit 0 "$lockctl" lock later --once-per 1h -- true
expect_exit 0 "$lockctl" cluster move later --to 2
expect_exit 0 "$lockctl" backup "$folder/backup" --timeout $patience

for i in 1 2 3; do
	await "$lockctl" cluster remove $i
	node_kill $i TERM
	start $i
	await "$lockctl" cluster add $i
done
await health '.health == "ok" and .voters == 3 and .warnings == []'
if has_ended $holder || [ "$(token_of held8)" != "$token" ]; then fail "the holder has lost its locks"; fi
kill $holder
wait $holder

for i in 1 2 3; do node_kill $i; done
rm -r "$folder/node1"
peers_are 1
endpoints_are 1
expect_exit 0 "$bin/lockd/lockd" restore "$folder/backup" --data "$folder/node1" --node 1 "${peer_flags[@]}" --yes
start 1
await "$lockctl" cluster resume --yes
[ "$($lockctl cluster groups later --json | jq -c .place.group)" = 2 ] || fail "the backup lacks the move"
expect_exit 42 "$lockctl" lock later --try -E 42 -- true # its cooldown continues
expect_exit 0 "$lockctl" lock held8 --wait $patience -- printenv LOCKD_TOKEN
[ "$(cat "$folder/out")" -gt "$token" ] || fail "the fencing token has not increased"
echo ok

#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# restore_waiting_period.sh BUILD: a restored cluster waits for the longest TTL of any earlier holder, even if no lock
# was held at the time of the backup. A refused acquire does not count.
. "$(dirname "$0")/../harness/test.bash"
cluster_begin "$1" 1
free_ports 1
metrics=127.0.0.1:${ports[-1]}
reports_wait() { curl -sf "http://$metrics/metrics" | grep "^lockd_waiting_period_seconds $1"; }

# expect_waiting_period BACKUP SECONDS: restores the backup into the directory BACKUP.data.
expect_waiting_period() {
	expect_exit 0 "$lockctl" backup "$1"
	expect_exit 0 "$bin/lockd/lockd" restore "$1" --data "$1.data" --node 1 "${peer_flags[@]}" --supersede --yes
	expect_text "$folder/out" "grants no locks for $2 s"
}

for groups in 1 2; do
	node_start 1 --groups $groups || fail "the node does not start"
	eventually "$lockctl" lock first -- true || fail "the cluster does not serve"
	[ $groups = 1 ] || eventually "$lockctl" cluster move job --to 2 || fail "the lock does not move to group 2"

	expect_exit 0 "$lockctl" lock job --ttl 5m -- true
	expect_waiting_period "$folder/session$groups" 300

	expect_exit 0 "$lockctl" lease acquire job --ttl 15m --request-id holder
	expect_exit 75 "$lockctl" lease acquire job --try --ttl 24h
	expect_exit 75 "$lockctl" lock job --try --ttl 24h -- true
	expect_exit 0 "$lockctl" lease release job --request-id holder
	expect_waiting_period "$folder/lease$groups" 900

	node_kill 1
	rm -r "$folder/node1"
	mv "$folder/lease$groups.data" "$folder/node1"
	node_start 1 --listen-metrics "$metrics" || fail "the restored node does not start"
	eventually "$lockctl" ls || fail "the restored node does not serve"
	"$lockctl" lease acquire job --wait 2s && fail "the lock is granted during the waiting period"
	eventually reports_wait '[1-9]' || fail "the metrics do not show the waiting period"
	expect_exit 0 "$lockctl" cluster resume --yes
	eventually reports_wait 0.000000 || fail "the metrics still show the waiting period"
	expect_exit 0 "$lockctl" lease acquire job --wait $patience
	node_kill 1
	rm -r "$folder/node1"
done

#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Checks that clients back off while the cluster is down, and reconnect soon after it returns. Runs in a private network
# namespace, where the kernel counts the connection attempts. Skipped (exit 77) without root.
if [ -z "${LOCKD_OWN_NETWORK:-}" ]; then
	unshare --net true 2>/dev/null || { echo "skipped: network namespaces need root"; exit 77; }
	LOCKD_OWN_NETWORK=1 exec unshare --net "$0" "$@"
fi
. "$(dirname "$0")/../harness/test.bash"
cluster_begin "$1" 1
ip link set lo up
clients=20
for ((i = 0; i < clients; i++)); do
	"$bin/cli/lockctl" lock "away-$i" --wait 100s -- true 2>>"$folder/err" &
	waiting[i]=$!
done

dials() { awk '/^Tcp:/ {if (!column) {for (i = 1; i <= NF; i++) if ($i == "ActiveOpens") column = i} else print $column}' /proc/net/snmp; }
sleep 12
began=$(now_ms) before=$(dials)
sleep 4
rate=$((($(dials) - before) * 4000 / ($(now_ms) - began)))
echo "$clients clients dial $rate times in 4 s"
[ "$rate" -gt 0 ] || fail "nobody dials any more"
# Two attempts per second and client would give 160.
[ "$rate" -lt 110 ] || fail "they dial as often as at the beginning"

node_start 1
began=$(now_ms)
for client in "${waiting[@]}"; do wait "$client" || fail "exit $? of a client that waited: $(cat "$folder/err")"; done
expect_fast "until all clients have had their lock" $(($(now_ms) - began)) 8000

#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Checks that peers reach a node at a new address while their resolvers return the old one, and that a clone does not
# become the member in this way. Each node has its own /etc/hosts. Skipped (exit 77) without root.
if [ -z "${LOCKD_OWN_NETWORK:-}" ]; then
	unshare --net --mount true 2>/dev/null || { echo "skipped: network namespaces need root"; exit 77; }
	LOCKD_OWN_NETWORK=1 exec unshare --net --mount "$0" "$@"
fi
. "$(dirname "$0")/../harness/test.bash"
cluster_begin "$1" 3
ip link set lo up
peer_flags=()
for i in 1 2 3; do peer_flags+=(--peer "$i pod$i:7601 127.0.0.1:${client_port[i]}"); done

# start I ADDRESS: starts node I, on which its own name resolves to ADDRESS. The other names never change.
start() {
	local i=$1 address=$2 hosts
	hosts=$(mktemp "$folder/hosts.XXXXXX")
	printf '127.0.1.%s pod%s\n' 1 1 2 2 3 3 | sed "s/.* pod$i/$address pod$i/" >"$hosts"
	unshare --mount bash -c "mount --bind '$hosts' /etc/hosts && exec \"\$@\"" - "$bin/lockd/lockd" --node "$i" \
		--data "$folder/node$i" "${peer_flags[@]}" >>"$folder/node$i.log" 2>&1 &
	node_pid[$i]=$! node_shell[$i]=$!
}
all_are_current() {
	"$lockctl" --timeout 3s lock probe --try -- true &&
		"$lockctl" status --json | jq -e '[.nodes[].applied | values] | length == 3 and (unique | length == 1)'
}

for i in 1 2 3; do start $i 127.0.1.$i; done
eventually all_are_current || fail "no cluster"

# A rolling update. Node 2 gets the old address of node 3, so a different node answers there. Nodes 2 and 3
# both have only the old address of the other.
node_kill 3 TERM
start 3 127.0.2.3
eventually all_are_current || fail "node 3 is not reached at its new address"
node_kill 2 KILL 2>/dev/null
start 2 127.0.1.3
eventually all_are_current || fail "node 2 is not reached at its new address"
node_kill 1 TERM
eventually "$lockctl" --timeout 3s lock probe --try -- true || fail "the two nodes that have moved have no quorum"
start 1 127.0.1.1
eventually all_are_current || fail "node 1 does not learn the new addresses of the others"

# A clone of node 3 whose name resolves to itself is refused while the original runs.
"$lockctl" cluster transfer 1 >/dev/null
eventually all_are_current || fail "no leader after the transfer"
cp -a "$folder/node3" "$folder/clone"
printf '127.0.1.1 pod1\n127.0.1.3 pod2\n127.0.3.3 pod3\n' >"$folder/hosts"
mount --bind "$folder/hosts" /etc/hosts
clone=("$bin/lockd/lockd" --node 3 --data "$folder/clone" --listen-client 127.0.0.1:0 "${peer_flags[@]}")
expect_exit 70 timeout $patience "${clone[@]}"
expect_text "$folder/err" 'node 3 already runs at pod3:7601'
eventually all_are_current || fail "the clone has disturbed node 3"

# The same clone is not dialed while the original is cut off.
rm -r "$folder/clone"
cp -a "$folder/node3" "$folder/clone"
clone_is_dialed() { ss -Htn state established 'src 127.0.3.3:7601' | grep -q .; }
clone_is_accepted() { [ "$(grep -c 'peer reached' "$folder/clone.log")" -ge 2 ]; }
# The original's connections stay open, but it does not answer on them, and accepts no new ones.
freeze "${node_pid[3]}"
ip route add unreachable 127.0.2.3 table local
"${clone[@]}" 2>"$folder/clone.log" &
eventually clone_is_accepted || fail "the clone does not connect: $(cat "$folder/clone.log")"
! within 4 clone_is_dialed || fail "a peer has dialed the clone"
kill -KILL $!
wait $! 2>/dev/null
ip route del unreachable 127.0.2.3 table local
thaw "${node_pid[3]}"
eventually all_are_current || fail "node 3 is no longer the member"
echo ok

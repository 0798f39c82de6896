#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# groups_broken_links.sh BUILD: every group serves while the leader of group 1 cannot reach the other voters of group 4.
# Runs in a private network namespace. Skipped (exit 77) without root.
if [ -z "${LOCKD_OWN_NETWORK:-}" ]; then
	unshare --net true 2>/dev/null || { echo "skipped: network namespaces need root"; exit 77; }
	LOCKD_OWN_NETWORK=1 exec unshare --net "$0" "$@"
fi
# shellcheck source=tests/integration/harness/test.bash
. "$(dirname "$0")/../harness/test.bash"
ip link set lo up
cluster_begin "$1" 5

# Each node runs under its own user ID, so that a routing rule can drop its packets to one peer.
ip rule add pref 100 lookup local
ip rule del pref 0
uid_of() { echo $((61000 + $1)); }
drop_packets() { ip rule add pref 1 uidrange "$(uid_of "$1")-$(uid_of "$1")" dport "$2" blackhole; }
break_link() { drop_packets "$1" "${peer_port[$2]}" && drop_packets "$2" "${peer_port[$1]}"; }
has_logged() { grep -qE "$2" "$folder/node$1.log"; }
lead() { "$lockctl" cluster groups --json | jq -e "[.groups[].leader] == [$1]"; }

for i in 1 2 3 4 5; do
	node_under=(setpriv --reuid "$(uid_of "$i")" --inh-caps +dac_override --ambient-caps +dac_override)
	node_start "$i" --groups 4
done
# The voters of group 4 are nodes 4, 5 and 1.
eventually "$lockctl" cluster copies 3 || fail "no cluster"
expect_exit 0 "$lockctl" cluster move job pay/june --to 4
eventually "$lockctl" cluster transfer 1 || fail "node 1 does not become the leader"
eventually lead 1,2,3,4 || fail "the leaders are not spread"

{ break_link 1 4 && break_link 1 5; } || fail "the links cannot be broken"
eventually has_logged 4 'event=link-broken peer=1 relay=[23]' || fail "the broken link is not logged"
# Longer than the cluster lease.
sleep 6
expect_exit 0 "$lockctl" lock job --try --timeout $patience -- true
refuses_stop() { "$lockctl" health --can-stop 4 | grep -q 'it leads group 4 and cannot check the voter'; }
eventually refuses_stop || fail "$("$lockctl" health --can-stop 4)"
# Group 4 grants this TTL only after it has seen the record in group 1.
expect_exit 0 "$lockctl" lease acquire job --ttl 15m --try --timeout $patience
eventually "$lockctl" rule set anybody all || fail "the first rule does not reach every group"
eventually "$lockctl" rule set anybody see,admin pay/ || fail "the second rule does not reach every group"
expect_exit 77 "$lockctl" lock pay/june --try --timeout $patience -- true
expect_exit 0 "$lockctl" cluster move other --to 4

# A client that reaches only node 1 is proxied to group 4's leader through a relay.
for i in 2 3 4 5; do ip rule add pref 1 uidrange 0-0 dport "${client_port[i]}" blackhole; done
expect_exit 0 "$lockctl" --endpoints "127.0.0.1:${client_port[1]}" lock other --try --timeout $patience -- true

while ip rule del pref 1 2>/dev/null; do :; done
eventually has_logged 4 'event=link-restored peer=1' || fail "the direct link is not used again"
echo ok

#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# broken_site_link.sh BUILD plain|groups|tls: five nodes span three sites. The holders in site 2 keep their locks while
# its link to site 1 is broken, after the repair, and while its link to site 3 drops packets in one direction. They use
# lockctl, lockd-web and lockd-redis.
# shellcheck source=tests/integration/harness/sites.bash
. "$(dirname "$0")/../harness/sites.bash"
export LOCKD_CONF_FIRST_RULE='anybody all'
# shellcheck source=tests/integration/harness/site_holders.bash
. "$(dirname "$0")/../harness/site_holders.bash"
sites_begin "$1" 1 1 2 2 3
way=$2 groups=1
[ "$way" != groups ] || groups=3

if [ "$way" = tls ]; then
	certs=$folder/certs
	printf 'peer = %s\n' "${peer_flags[@]}" | grep -v -- --peer >"$folder/lockd.conf"
	expect_exit 0 "$lockctl" cert nodes "$folder/lockd.conf" --dir "$certs"
	expect_exit 0 "$lockctl" cert user ann --dir "$certs"
	export LOCKD_TLS_CA=$certs/ca.crt LOCKD_TLS_CERT=$certs/users/ann/user.crt LOCKD_TLS_KEY=$certs/users/ann/user.key
	export LOCKD_WEB_ANONYMOUS=local LOCKD_REDIS_ANONYMOUS=local
fi
for i in 1 2 3 4 5; do
	flags=(--groups "$groups")
	[ "$way" != tls ] || flags+=(--tls require --tls-ca "$certs/ca.crt" --tls-cert "$certs/nodes/$i/node.crt"
		--tls-key "$certs/nodes/$i/node.key")
	site_node_start "$i" "${flags[@]}"
done

leaders_are_spread() { "$lockctl" cluster groups --json | jq -e "[.groups[].leader] | unique | length == $groups"; }
lead() {
	eventually "$lockctl" cluster transfer "$1" || fail "node $1 does not become the leader"
	eventually leaders_are_spread || fail "the leaders are not spread"
}

lead 1
start_holders

break_link 1 2
expect_all_kept "without the link to site 1"
expect_exit 0 in_site 2 "$lockctl" lock new --try --timeout $patience -- true

repair_link 1 2
eventually "$lockctl" health || fail "the cluster does not recover: $("$lockctl" health)"
lead 5
expect_all_kept "after the repair"

# The holders may still reach site 1 through site 3.
drop_packets 3 2
expect_all_kept "without packets from site 3"
echo ok

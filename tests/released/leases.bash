# SPDX-License-Identifier: Apache-2.0
# Sourced by the tests of compatibility with the releases that have leases by name. $release is the commit: 026181a has
# state machine version 10, and 3e22e30 has version 11. $old is the build directory of that release, or the directory
# `old` of its archive (see make_leases_fixture.sh).
. "$(dirname "${BASH_SOURCE[0]}")/groups.bash"

# The tests of the library in tests/integration that an archive contains as programs.
# shellcheck disable=SC2034 # The scripts that source this file use it.
library_programs=(locks/lock_modes library/run_under_lock library/release_nowait library/gateway_calls)

release_has_updates() { [ "${release:?}" != 026181a ]; }
token_of() { lockctl show "$1" --json | jq -r .token; }
lease_field() { lockctl show "$1" --json | jq -r "$2"; }

# Creates in each group of the old cluster a renewed lease with options, and a revoked one. One more lease has moved.
# If the release can, it changes the TTL and the value of each renewed lease.
populate_leases() {
	local g request_id=() update=()
	! release_has_updates || request_id=(--request-id first) update=(--ttl 2h --value updated)
	for g in 1 2 3; do
		expect_exit 0 old_lockctl lease acquire "lease/{g$g}" "value $g" --ttl 1h --delay 1h "${request_id[@]}"
		expect_exit 0 old_lockctl lease renew "lease/{g$g}" "$(<"$folder/out")" "${update[@]}"
		expect_exit 75 old_lockctl lease acquire "lease/{g$g}" --ttl 2h --try
		expect_exit 0 old_lockctl lease acquire "revoked/{g$g}" --ttl 1h
		expect_exit 0 old_lockctl break "revoked/{g$g}"
	done
	expect_exit 0 old_lockctl lease acquire moved-lease --ttl 1h
	for g in 2 3; do expect_exit 0 old_lockctl cluster move moved-lease --to $g; done
}

# lease_facts LOCKCTL
lease_facts() {
	local name
	for name in {lease,revoked}/\{g{1,2,3}\} moved-lease; do
		"$1" show "$name" --json | jq -c '{name, token, value, ttl_ms: .holder.ttl_ms}'
	done
}

# expect_leases FILE: the cluster has the facts in FILE, and renews exactly the leases that were not revoked.
expect_leases() {
	local g
	lease_facts lockctl | diff -u "$1" - || fail "the leases have changed"
	for g in 1 2 3; do
		expect_exit 0 lockctl lease renew "lease/{g$g}" "$(token_of "lease/{g$g}")"
		expect_exit 79 lockctl lease renew "revoked/{g$g}" "$(token_of "revoked/{g$g}")"
	done
}

# The leases of the old release accept updates, which need state machine version 11.
update_leases() {
	local name token
	for name in lease/\{g{1,2,3}\} moved-lease; do
		token=$(token_of "$name")
		eventually lockctl lease renew "$name" "$token" --ttl 3h --value new || fail "$name cannot be updated"
		[ "$(lease_field "$name" '"\(.token) \(.value) \(.holder.ttl_ms)"')" = "$token new 10800000" ] ||
			fail "$name after the update: $(lockctl show "$name")"
	done
}

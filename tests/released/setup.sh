#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# setup.sh BUILD [VERSION]: the present programs accept the files that `lockctl setup` of the release wrote, and lockctl
# continues its directory. The nodes admit its users, and refuse the revoked one. The default is every release.
. "$(dirname "$0")/release.bash"
if [ $# -eq 1 ]; then
	for version in $(printf '%s\n' "${!releases[@]}" | sort -V | sed -n '/^0\.4\.0$/,$p'); do
		echo "$version"
		"$0" "$1" "$version" || exit
	done
	exit 0
fi
cluster_begin "$(realpath "$1")" 1
use_release "$2"
unpack lockd-certs revoked-user
cd "$folder" || exit 1
host=$folder/lockd-certs/hosts/127.0.0.1 users=lockd-certs/users

# expect_accepted PROGRAM KIND: the gateway accepts its options, with the files that they name.
expect_accepted() {
	local options
	# shellcheck source=/dev/null
	read -ra options < <(. "$host/$2/options" && echo "${OPTIONS//\/etc\/lockd/$host}")
	expect_exit 0 "$bin/$1" --check-config "${options[@]}"
}
expect_gateways() {
	expect_accepted web/lockd-web web
	expect_accepted gateways/redis/lockd-redis redis
}

# lock_as DIRECTORY OPTION…
lock_as() { lockctl lock job --tls-ca "$1/ca.crt" --tls-cert "$1/user.crt" --tls-key "$1/user.key" "${@:2}" -- true; }

# expect_admitted NODE_BUILD USER…
expect_admitted() {
	local user open=(--first-rule 'anybody all')
	[ "$1" = "$bin" ] || open=()
	expect_exit 0 "$1/lockd/lockd" --check-config --config "$host/node/lockd.conf" --tls-key "$host/node/node.key"
	bin=$1 node_start 1 --tls require --tls-ca "$host/node/ca.crt" --tls-crl "${crl:-$host/node/ca.crl}" \
		--tls-cert "$host/node/node.crt" --tls-key "$host/node/node.key" "${open[@]}" ||
		fail "the node does not start"
	for user in "${@:2}"; do expect_exit 0 lock_as "$users/$user" --timeout $patience; done
	eventually is_refused || fail "the revoked user is not refused: $(<err)"
	node_kill 1
	rm -r node1
}
is_refused() { ! lock_as revoked-user --try --timeout 1s 2>err && grep -q 'certificate.*revoked' err; }

expect_gateways
expect_admitted "$bin" admin app
if release_has revocations; then # The node's own CRL predates the revocation.
	unpack node-files
	install -D -t node1 node-files/revocations
	crl=revoked-user/ca.crl expect_admitted "$bin" app
fi
! release_has setup_history || cp "$host/history" history
sha256sum lockd-certs/{ca.*,hosts/*/node/node.key} $users/app/{token,user.key} >unchanged
expect_exit 0 lockctl setup hosts n4.example
expect_text out '^  lockctl cluster add 4$'
expect_exit 0 lockctl setup user added
sha256sum --quiet -c unchanged || fail "a key or a bearer token was replaced"
[ -z "$(find lockd-certs -name '*.new')" ] || fail "a file of the release counts as edited"
expect_text "$host/node/lockd.conf" '^peer = 4 n4.example:'
expect_text "$host/web/options" '--host locks.example'
expect_text lockd-certs/hosts/n4.example/redis/users " app $(<$users/app/token) "
! grep -F "$(<revoked-user/token)" lockd-certs/hosts/*/*/users || fail "the revoked user has returned"
expect_text lockd-certs/hosts/n4.example/web/options '--host locks.example'
! grep LOCKD_WEB_ANONYMOUS "$host/web/options" || fail "lockd-web serves anonymous clients without a request"
! grep ^first- lockd-certs/hosts/*/node/lockd.conf || fail "a running cluster gets the settings of a new one"
openssl x509 -noout -checkend $((3660 * 86400)) -in lockd-certs/nodes/4/node.crt >out || fail "node 4 has another period"
if release_has setup_history; then
	! grep -vxFf "$host/history" history || fail "the history has lost these changes"
	expect_text lockd-certs/hosts/n4.example/node/lockd.conf '^listen-metrics'
	[ -e lockd-certs/hosts/n4.example/host/host.key ] || fail "root has no identity on the new host"
else
	[ ! -e "$host/host" ] || fail "root has got an identity without being asked"
fi
expect_gateways
expect_admitted "$bin" app added
[ "$release" = "$latest_release" ] || exit 0

# The programs of the latest release go on working in the directory, and the changes of its lockctl can be merged.
use_programs
expect_admitted "$old" app added
bin=$old LD_LIBRARY_PATH=$old/client-lib expect_gateways
expect_exit 0 lockctl setup hosts --with root-access
cp -a lockd-certs colleague
expect_exit 0 old_lockctl setup user late --dir colleague
expect_exit 0 old_lockctl cert revoke user:added --dir colleague
expect_exit 0 lockctl setup merge colleague
[ ! -e $users/added ] || fail "the release's revocation is lost"
for step in begin switch; do expect_exit 0 lockctl cert replace-ca $step; done
cp $users/app/ca.crt revoked-user
for build in "$bin" "$old"; do expect_admitted "$build" app late; done
echo ok

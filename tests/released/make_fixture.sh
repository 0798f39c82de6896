#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# make_fixture.sh BUILD VERSION: builds a release from Git history and writes VERSION.tar.xz, which contains:
#
#   node1                the data directory of a killed node with three groups (checkpoints and later log entries)
#   backup               a backup of that node
#   facts, lease-facts   the state as the release reported it (state.bash)
#   old                  the programs and the library, laid out as a build directory, and some client programs
#   lockd-certs          the directory of `lockctl setup`; its keys serve only these tests
#   revoked-user         the files of a user before its revocation
#
# Later releases must be compatible with an archive, so it is never replaced. Those of 0.1.0-2 and 0.2.0 have no
# programs, and that of 0.3.0 has no gateways. The directory 0.1.0 describes the first archive.
. "$(dirname "$0")/state.bash"
use_release "${2:?usage: make_fixture.sh BUILD VERSION}"
[ ! -e "$released/$release.tar.xz" ] || fail "$release has an archive already"
# Sessions record the host name, so the programs run in a namespace with a neutral one.
[ "$(hostname)" = example ] || exec unshare --map-root-user --uts sh -c 'hostname example && exec "$@"' sh "$0" "$@"
cluster_begin "$(realpath "$1")" 1
cd "$folder" || exit 1
source=$folder/source old=$folder/old

clients=(examples/successor tests/released/{calls,work}
	tests/integration/{lock_modes,run_under_lock,release_nowait,gateway_calls})
programs=(lockd/lockd cli/lockctl libexec/lockd/lockctl-cert web/lockd-web gateways/redis/lockd-redis)
build_release "$source" "-Os -ffile-prefix-map=$source/=" "${programs[@]}" "${clients[@]}"
for file in "${programs[@]}" client-lib/liblockd{,-tls}.so.0; do
	install -D -s "$source/build/$file" "$old/$file" || fail "$file was not built"
done
for file in "${clients[@]}"; do install -s "$source/build/$file" "$old" || fail "$file was not built"; done

old_node_start 1 --groups 3 --checkpoint-log-entries 16 --trailing-log-entries 4
populate
expect_exit 0 old_lockctl backup backup
for g in 1 2 3; do expect_exit 0 old_lockctl lease renew "lease/{g$g}" "$(token_of "lease/{g$g}")"; done
node_kill 1
# With this file, the timers would count the time since now for as long as this machine is not rebooted.
rm node1/write-time

# The certificates last a century, so that the tests do not depend on the date.
expect_exit 0 old_lockctl setup hosts 127.0.0.1 n2.example n3.example --also locks.example
for user in app revoked; do expect_exit 0 old_lockctl setup user $user; done
expect_exit 0 old_lockctl cert renew authority --days 36500
expect_exit 0 old_lockctl cert renew node:{1,2,3} gateway:{127.0.0.1,n2.example,n3.example} user:{admin,app,revoked} \
	--days 36000
cp -R lockd-certs/users/revoked revoked-user
expect_exit 0 old_lockctl cert revoke user:revoked

tar --owner=0 --group=0 --numeric-owner -cSJf "$released/$release.tar.xz" node1 backup facts lease-facts old \
	lockd-certs revoked-user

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
#   node-files           the files `revocations`, `superseded` and `successors` of other data directories
#
# Later releases must be compatible with an archive, so it is never replaced. Earlier archives lack some of these
# members. The directory 0.1.0 describes the first archive.
. "$(dirname "$0")/state.bash"
. "$(dirname "$0")/../integration/harness/superseded.bash"
use_release "${2:?usage: make_fixture.sh BUILD VERSION}"
[ ! -e "$released/$release.tar.xz" ] || fail "$release has an archive already"
# Sessions record the host name, so the programs run in a namespace with a neutral one.
[ "$(hostname)" = example ] || exec unshare --map-root-user --uts sh -c 'hostname example && exec "$@"' sh "$0" "$@"
cluster_begin "$(realpath "$1")" 2
cd "$folder" || exit 1
source=$folder/source old=$folder/old

clients=(examples/successor tests/released/calls
	tests/integration/{lock_modes,run_under_lock,release_nowait,gateway_calls})
programs=(lockd/lockd cli/lockctl libexec/lockd/lockctl-cert web/lockd-web gateways/redis/lockd-redis)
build_release "$source" "-Os -ffile-prefix-map=$source/=" "${programs[@]}" "${clients[@]}"
for file in "${programs[@]}" client-lib/liblockd{,-tls}.so.0; do
	install -D -s "$source/build/$file" "$old/$file" || fail "$file was not built"
done
for file in "${clients[@]}"; do install -s "$source/build/$file" "$old" || fail "$file was not built"; done

mkdir node-files
for i in 1 2; do old_node_start $i; done
expect_serving "1 2"
for i in 1 2; do node_kill $i; done
bin=$old expect_exit 0 offline 2 recover
for i in 2 1; do old_node_start $i; done
eventually test -s node1/successors || fail "node 1 does not find its successor"
for i in 1 2; do node_kill $i TERM; done
mv node1/{superseded,successors} node-files
rm -r node1 node2

peers_are 1
endpoints_are 1
old_node_start 1 --groups 3 --checkpoint-log-entries 16 --trailing-log-entries 4
eventually old_lockctl rule set anybody all || fail "no leader"
expect_exit 0 old_lockctl rule set anybody all max-hold/ --max-hold 2s
populate
expect_exit 0 old_lockctl backup backup
for g in 1 2 3; do expect_exit 0 old_lockctl lease renew "lease/{g$g}" "$(token_of "lease/{g$g}")"; done
begin_switchover 'late-switchover/{g3}'
# Unlike lockctl, the Python package calls lockd_acquire().
LD_LIBRARY_PATH=$old/client-lib PYTHONPATH=$source/sdk/python expect_exit 0 python3 -B -c 'import lockd, os
lock = lockd.Client().session(ttl=3600).acquire("max-hold/{g3}")
os._exit(0)'
node_kill 1
# With this file, the timers would count the time since now for as long as this machine is not rebooted.
rm node1/write-time

# The certificates last a century, so that the tests do not depend on the date.
expect_exit 0 old_lockctl setup hosts 127.0.0.1 n2.example n3.example --also locks.example --with metrics
for user in app revoked; do expect_exit 0 old_lockctl setup user $user; done
expect_exit 0 old_lockctl cert renew authority --days 36500
expect_exit 0 old_lockctl setup hosts --days 36000
expect_exit 0 old_lockctl cert renew node:{1,2,3} {gateway,host}:{127.0.0.1,n2.example,n3.example} \
	user:{admin,app,revoked} --days 36000
cp -R lockd-certs/users/revoked revoked-user
expect_exit 0 old_lockctl cert revoke user:revoked user:app
expect_exit 0 old_lockctl cert reinstate user:app

tls=lockd-certs/hosts/n2.example/node
peers_are 2
old_node_start 2 --tls require --tls-ca $tls/ca.crt --tls-crl $tls/ca.crl --tls-cert $tls/node.crt \
	--tls-key $tls/node.key
eventually cp node2/revocations node-files || fail "the node does not store its revocations"

tar --owner=0 --group=0 --numeric-owner -cSJf "$released/$release.tar.xz" node1 backup facts lease-facts old \
	lockd-certs revoked-user node-files

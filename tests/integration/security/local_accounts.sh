#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# local_accounts.sh BUILD: on the default node of lockd.service, every account locks and reads, but only root and the
# node's account administer.
. "$(dirname "$0")/../harness/test.bash"
. "$(dirname "$0")/../harness/mount.bash"
if [ -z "${LOCKD_OWN_MOUNTS:-}" ] || ! setpriv --reuid 1 --regid 1 --clear-groups true 2>/dev/null; then
	echo "skipped: needs root, to act as several users"
	exit 77
fi
cluster_begin "$(realpath "$1")" 1
cd "$folder" || exit
chmod 711 .
mkdir -m 755 bin
install "$bin/cli/lockctl" "$bin/lockd/lockd" "$bin/client-lib/liblockd.so.0" bin
mount -t tmpfs -o mode=755 tmpfs /run || fail "cannot mount /run"
install -d -o 50001 /run/lockd node1
as() { setpriv --reuid "$1" --regid "$1" --clear-groups env HOME=/ LD_LIBRARY_PATH="$folder/bin" "${@:2}"; }
ctl() { as "$1" bin/lockctl "${@:2}"; }
setpriv --reuid 50001 --regid 50001 --clear-groups env RUNTIME_DIRECTORY=/run/lockd bin/lockd --data node1 \
	"${peer_flags[@]}" 2>node1.log &
node_pid[1]=$! node_shell[1]=$!
cluster_wait_leader >/dev/null || fail "no leader"

for endpoint in "$LOCKD_ENDPOINTS" /run/lockd/socket; do
	expect_exit 0 ctl 50002 --endpoints "$endpoint" lock x -- true
	expect_exit 0 ctl 50002 --endpoints "$endpoint" ls
	for command in 'backup -' 'rule set anybody all' 'revoke x' 'cluster prefer 1 5'; do
		[ "$command" != 'revoke x' ] || ctl 50002 lease acquire x --ttl 1m --try >/dev/null 2>&1
		# shellcheck disable=SC2086 # The variable holds several arguments.
		expect_exit 77 ctl 50002 --endpoints "$endpoint" $command
		expect_text err 'only root may administer this node'
	done
	LOCKD_ENDPOINTS='' expect_exit 0 ctl 0 revoke x --now
done
LOCKD_ENDPOINTS='' expect_exit 0 ctl 50001 backup -
LOCKD_ENDPOINTS='' expect_exit 0 ctl 0 rule set anybody all
expect_exit 0 ctl 50002 backup -

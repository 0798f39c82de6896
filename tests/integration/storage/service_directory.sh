#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# service_directory.sh BUILD: on a host with lockd.service, `lockd restore` does not fill the user's directory by
# mistake, and --check-config reads the service's data. The unit and /var/lib exist only in a mount namespace.
if [ -z "${IN_NAMESPACE:-}" ]; then
	unshare -rm true || { echo "skipped: no mount namespace" && exit 77; }
	IN_NAMESPACE=1 exec unshare -rm "$0" "$@"
fi
. "$(dirname "$0")/../harness/test.bash"
cluster_begin "$(realpath "$1")" 2
lockd=$bin/lockd/lockd
export XDG_STATE_HOME=$folder/state
cd "$folder" || exit 1

peers_are 1
endpoints_are 1
node_start 1
eventually "$lockctl" backup backup || fail "no backup"
node_kill 1 TERM

for directory in /run /var/lib /etc/systemd; do
	[[ $bin != $directory/* && $folder != $directory/* ]] || { echo "skipped: the test needs $directory" && exit 77; }
	[ ! -d $directory ] || mount -t tmpfs none $directory || fail "cannot hide $directory"
done
mkdir -p /run/systemd/system
printf '%s\n' "ExecStart=$lockd --config $folder/service.conf" StateDirectory=lockd >/run/systemd/system/lockd.service
echo "peer = 1 127.0.0.1:${peer_port[1]} 127.0.0.1:${client_port[1]}" | tee service.conf >copy.conf

expect_exit 64 "$lockd" restore backup --config copy.conf --yes
expect_text err "put its settings in $folder/service.conf"
[ ! -e state/lockd ] || fail "the refused restore has created a directory"
expect_exit 0 "$lockd" restore backup --config service.conf --yes
[ -e /var/lib/lockd/superblock ] || fail "the service's directory is empty"

printf '%s\n' 'promise-ms = 100' 'heartbeat-ms = 50' 'check-quorum-ms = 150' >>service.conf
expect_exit 64 "$lockd" --check-config --config service.conf
expect_text err 'check-quorum-ms must be at least'

expect_exit 0 "$lockd" restore backup --config copy.conf --drill --yes \
	--peer "1 127.0.0.1:${peer_port[2]} 127.0.0.1:${client_port[2]}"
[ -e state/lockd/superblock ] || fail "the drill does not use the default directory"
echo ok

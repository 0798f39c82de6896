#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# check_credential_store.sh BUILD: checks that --check-config finds the TLS files in /etc/credstore, as the service does.
# The test has its own /etc in a mount namespace.
. "$(dirname "$0")/../harness/test.bash"
cluster_begin "$(realpath "$1")" 1
cd "$folder" || exit 1
mkdir -p etc/credstore staged
# Without capabilities, the permissions of the directory apply.
private() {
	unshare --map-root-user --mount sh -c 'mount --bind etc /etc && exec setpriv --bounding-set=-all "$@"' - "$@"
}
private true || { echo "skipped: cannot create a mount namespace"; exit 77; }
check() { private "$bin/lockd/lockd" --check-config --config lockd.conf "$@"; }

echo "peer = 1 127.0.0.1:${peer_port[1]} 127.0.0.1:${client_port[1]}" >lockd.conf
expect_exit 0 "$lockctl" cert nodes lockd.conf
node=lockd-certs/nodes/1
printf '%s\n' 'tls = require' "tls-ca = $node/ca.crt" "tls-cert = $node/node.crt" >>lockd.conf
expect_exit 64 check
expect_text err 'also requires tls-key'

cp $node/node.key etc/credstore/lockd.node.key
echo garbage >etc/credstore/lockd.node.crt # overridden by the setting
expect_exit 0 check
CREDENTIALS_DIRECTORY=staged expect_exit 64 check
cp $node/node.key staged/lockd.node.key
CREDENTIALS_DIRECTORY=staged expect_exit 0 check

chmod 0 etc/credstore
check >out 2>denied
check --tls-key $node/node.key >out 2>err
chmod 700 etc/credstore
expect_text denied 'cannot read /etc/credstore, so run the check as root'
expect_text out 'is valid'
echo ok

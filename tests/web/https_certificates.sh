#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# https_certificates.sh BUILD: HTTPS follows changes of certificates and revocation lists, and users never use a Unix
# socket.
. "$(dirname "$0")/web.bash"
cluster_begin "$1" 1
node_start 1 --listen-local "$folder/socket" || fail "the node does not start"
cluster_wait_leader >/dev/null || fail "no leader"
python3 -B "$(dirname "$0")/https_certificates.py" "$bin" "$folder" || fail "$(tail -n 8 "$folder/web.log")"
echo ok

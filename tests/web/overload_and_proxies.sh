#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# overload_and_proxies.sh BUILD: tests lockd-web under overload, with a second instance, and with the requests that
# proxies send.
. "$(dirname "$0")/web.bash"
cluster_begin "$1" 1
node_start 1 || fail "the node does not start"
cluster_wait_leader >/dev/null || fail "no leader"

for address in 127.0.0.1:99999 127.0.0.1:http 127.0.0.1:-1 '127.0.0.1: 80' 7680 ::1:7680 'a b:80' '[]:80'; do
	expect_exit 64 timeout "$patience" "$bin/web/lockd-web" --listen "$address"
	expect_text "$folder/err" 'expected HOST:PORT with a port from 0 to 65535'
done
python3 -B "$(dirname "$0")/overload_and_proxies.py" "$bin" "$folder" || fail "$(tail -n 5 "$folder"/web*.log)"
echo ok

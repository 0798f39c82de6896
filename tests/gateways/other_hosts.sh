#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# other_hosts.sh BUILD: what an anonymous client may do if its address is not a loopback address. The test has a network
# namespace of its own.
. "$(dirname "$0")/../web/web.bash"
if [ "${2:-}" != isolated ]; then
	unshare --map-root-user --net true 2>/dev/null || { echo "skipped: no namespaces"; exit 77; }
	exec unshare --map-root-user --net "$0" "$1" isolated
fi
remote=192.0.2.1
ip link set lo up && ip address add $remote/32 dev lo || fail "cannot add an address"
cluster_begin "$1" 1
node_start 1

# http_status_is STATUS HOST ROUTE CURL_OPTION…
http_status_is() { [ "$(curl -s --noproxy '*' -o "$folder/out" -w '%{http_code}' "http://$2:7680/v1/$3" "${@:4}")" = "$1" ]; }
acquire=(lease/acquire -H 'Content-Type: application/json' -d '{"name": "job", "request_id": "same"}')

"$bin/web/lockd-web" --listen 0.0.0.0:7680 --open --act 2>"$folder/web.log" &
eventually http_status_is 200 127.0.0.1 "${acquire[@]}" || fail "no local write: $(cat "$folder"/{web.log,out})"
eventually http_status_is 200 $remote 'lock?name=job' || fail "--open does not allow a remote read"
! http_status_is 200 $remote "${acquire[@]}" || fail "--act allows a remote write"
expect_text "$folder/out" 'remote writes are disabled'

redis_replies() { redis-cli -h "$2" -p 7379 set job mine ex 600 | grep -q "^$1"; }
"$bin/gateways/redis/lockd-redis" --listen 0.0.0.0:7379 2>"$folder/redis.log" &
eventually redis_replies OK 127.0.0.1 || fail "no local write: $(cat "$folder/redis.log")"
redis_replies DENIED $remote || fail "lockd-redis serves another host"
echo ok

#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# default_ttl.sh BUILD: checks that a minimum TTL above 10 s becomes the default TTL of lockctl, Python and HTTP.
. "$(dirname "$0")/web.bash"
source=$(realpath "$(dirname "$0")/../..")
cluster_begin "$1" 1
node_start 1 --profile wan

expect_exit 0 "$lockctl" lock job --timeout 60s -- "$lockctl" session ls --json
minimum=$(jq '.sessions[0].ttl_ms' "$folder/out")
[ "$minimum" -gt 10000 ] || fail "the default TTL is $minimum ms"
expect_exit 70 "$lockctl" lock job --ttl 10s -- true
expect_text "$folder/err" "minimum TTL of $minimum ms.*--ttl"

web_start --act
open() { expect_exit 0 curl -sS --noproxy '*' -H 'Content-Type: application/json' -d "$1" "${url%/}/v1/open"; }
open '{}'
expect_text "$folder/out" "\"ttl_ms\": ?$minimum"
open '{"ttl_ms": 10000}'
expect_text "$folder/out" "minimum TTL of $minimum ms"
web_stop

if ldd "$bin/client-lib/liblockd.so" | grep -q 'lib[at]san'; then
	echo "skipped: Python, which cannot load a library built with this sanitizer"
	exit 0
fi
expect_exit 1 env LD_LIBRARY_PATH="$bin/client-lib" PYTHONPATH="$source/sdk/python" python3 -B -c '
import lockd
with lockd.Client() as client:
    print(round(client.session().ttl * 1000))
    client.session(10)'
expect_text "$folder/out" "^$minimum\$"
expect_text "$folder/err" "minimum TTL of $minimum ms"

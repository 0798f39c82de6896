#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# unpolled_acquires.sh BUILD: tests the acquires of HTTP sessions that the client does not repeat after status 202.
. "$(dirname "$0")/web.bash"
cluster_begin "$1" 1
node_start 1
eventually "$bin/cli/lockctl" lock first -- true || fail "the cluster does not serve"
python3 -B "$(dirname "$0")/unpolled_acquires.py" "$bin" "$folder" || fail "$(cat "$folder/web.log")"

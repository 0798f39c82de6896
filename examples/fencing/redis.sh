#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Runs a Redis command in the same script as the fencing token check. REDIS_URL selects the server.
# Put a password into REDISCLI_AUTH, because every account can read the arguments of redis-cli.
#   lockctl lock NAME -- redis.sh COMMAND KEY [ARGUMENT...]
set -eu
[ $# -ge 2 ] || { echo "usage: $0 COMMAND KEY [ARGUMENT...]" >&2; exit 64; }
lock=${LOCKD_LOCK:?is set by lockctl lock} token=${LOCKD_TOKEN:?is set by lockctl lock}
script=$(cat "$(dirname "$0")/redis.lua")
# -e: without it, redis-cli exits with status 0 after a refusal.
exec redis-cli -e -u "${REDIS_URL:-redis://127.0.0.1}" EVAL "$script" 2 "fence:$lock" "$2" "$token" "$1" "${@:3}"

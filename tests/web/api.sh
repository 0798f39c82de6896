#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# api.sh BIN ROOT: checks that lockd-web has exactly the paths and fields of openapi.json, that every response matches
# its schema, and that sessions, locks, elections and streams behave as documented.
. "$(dirname "$0")/web.bash"
root=$2
python3 -c 'import jsonschema' 2>/dev/null || { echo "python3-jsonschema is missing: scripts/packages.sh" >&2; exit 77; }
setup_begin "$1" 3
for i in 1 2 3; do node_start $i || fail "node $i"; done
cluster_wait_leader >"$folder/leader" || fail "no leader"

expect_exit 0 "$bin/web/lockd-web" --version
expect_text "$folder/out" '^lockd-web [0-9]'
expect_exit 0 "$bin/web/lockd-web" --help
# shellcheck disable=SC2013 # Each match is one word.
for option in $(grep -oE -- '--[a-z]+(-[a-z]+)*' "$folder/out" | sort -u); do
	grep -qF -- "*$option*" "$root/docs/man/lockd-web.1.scd" || fail "lockd-web(1) lacks $option"
done
expect_exit 64 "$bin/web/lockd-web" --listne 1 && expect_text "$folder/err" 'listne: unknown option'
expect_exit 64 "$bin/web/lockd-web" --open -xy && expect_text "$folder/err" ' -x: unknown option'
expect_exit 64 "$bin/web/lockd-web" --timeout 1h && expect_text "$folder/err" '100ms to 20s'
expect_exit 64 "$bin/web/lockd-web" --endpoints 'a b' && expect_text "$folder/err" "endpoints 'a b'"
expect_exit 70 "$bin/web/lockd-web" --listen "127.0.0.1:${client_port[1]}" && expect_text "$folder/err" 'cannot listen .*in use'

# Without --act, lockd-web rejects writes and explains why.
web_start
curl -s "$url/v1/open" -H 'Content-Type: application/json' -d '{}' >"$folder/out"
expect_text "$folder/out" 'writes are disabled; .*--allow-writes'
web_stop || fail "exit $? on SIGTERM"

web_start --act
python3 -B "$root/tests/web/api.py" "$url" "$root" "$bin/cli/lockctl" ||
	fail "the API differs from what is written: $(cat "$folder/web.log")"
curl -sN "$url/v1/watch" >"$folder/stream" & # an open stream must not delay the shutdown
eventually grep -q retry "$folder/stream" || fail "no stream"
began=$(now_ms)
kill -TERM "$web_pid"
eventually has_ended "$web_pid" || fail "lockd-web does not stop while a stream is open"
wait "$web_pid" || fail "exit $? on SIGTERM"
expect_fast "the stop with an open stream" $(($(now_ms) - began)) 3000
echo ok
setup_verify

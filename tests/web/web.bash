# SPDX-License-Identifier: Apache-2.0
# Sourced by the tests of lockd-web. Adds functions that start and stop lockd-web to those of topology_setup.bash.
. "$(dirname "${BASH_SOURCE[0]}")/../integration/harness/topology_setup.bash"

# web_start [OPTION…]: starts lockd-web, sets $url, and logs to $folder/web.log.
web_start() {
	: >"$folder/web.log" # Otherwise, the loop below could read the address of the previous process.
	"$bin/web/lockd-web" --listen 127.0.0.1:0 "$@" 2>"$folder/web.log" &
	web_pid=$!
	eventually grep -q 'listening on' "$folder/web.log" || fail "lockd-web does not listen: $(cat "$folder/web.log")"
	# shellcheck disable=SC2034 # The caller reads it.
	url=$(sed -n 's/.*listening on //p' "$folder/web.log")
}

web_stop() {
	kill -TERM "$web_pid"
	wait "$web_pid"
}

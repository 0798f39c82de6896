#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# addresses.sh BUILD: lockd-web listens on all addresses, and shows each holder with the client's own address.
. "$(dirname "$0")/web.bash"
cluster_begin "$1" 1
node_start 1 --groups 3 || fail "the node does not start"
eventually "$bin/cli/lockctl" health || fail "the cluster does not serve"
(umask 077 && echo 'user = ann 0123456789abcdef' >"$folder/users")
LOCKD_ALLOW_PLAINTEXT=1 web_start --users "$folder/users" --listen '*:0'
port=${url##*:} n=0

post() { # PATH BODY CURL_ARGUMENT…
	curl -sSf "$base/v1/$1" -H 'Content-Type: application/json' -H 'Authorization: Bearer 0123456789abcdef' \
		-d "$2" "${@:3}" || fail "$*"
}

# expect_host HOST CURL_ARGUMENT…: checks a lease, and a session with locks in several groups.
expect_host() {
	local host=$1 session name
	shift
	post lease/acquire "{\"name\": \"$((++n))\", \"ttl_ms\": 600000}" "$@" >/dev/null
	session=$(post open '{"ttl_ms": 600000}' "$@" | jq -r .session)
	post acquire "{\"session\": \"$session\", \"names\": [\"$n/a\", \"$n/b\", \"$n/c\", \"$n/d\"]}" "$@" >/dev/null
	for name in $n $n/{a,b,c,d}; do
		expect_exit 0 "$bin/cli/lockctl" show "$name" --json
		jq -e --arg host "$host" --arg own "$HOSTNAME" '.host == $host and (.pid == 0 or $host == $own)' "$folder/out" \
			>/dev/null || fail "$name is not held on $host: $(cat "$folder/out")"
	done
}

base=http://127.0.0.1:$port
expect_host "$HOSTNAME"
expect_host 127.0.0.5 --interface 127.0.0.5
expect_host 192.0.2.7 -H 'X-Forwarded-For: 192.0.2.7, 192.0.2.1'
expect_host 2001:db8::7 -H 'X-Forwarded-For: 2001:db8:0::7'
expect_host 127.0.0.5 --interface 127.0.0.5 -H 'X-Forwarded-For: <unknown>'
if grep -qs '^0\{31\}1 ' /proc/net/if_inet6; then
	base="http://[::1]:$port"
	expect_host "$HOSTNAME"
fi
web_stop

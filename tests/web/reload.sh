#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# reload.sh BIN: checks that SIGHUP makes lockd-web reload its user file and its certificate. Remaining users keep their
# sessions, removed users are rejected, and an invalid file changes nothing.
. "$(dirname "$0")/web.bash"
cluster_begin "$(realpath "$1")" 1
cd "$folder" || exit 1
echo "peer = 1 127.0.0.1:${peer_port[1]} 127.0.0.1:${client_port[1]}" >lockd.conf
for folder_of in old new; do "$bin/cli/lockctl" cert nodes lockd.conf --dir $folder_of >out 2>&1 || fail "no certificate: $(cat out)"; done
node_start 1 || fail "the node"
cluster_wait_leader >/dev/null || fail "no leader"

visitors() { # NAME TOKEN…
	printf 'visitor = %s %s-0123456789abcdef\n' "$@" >visitors
	chmod 600 visitors
}
put() { cp "$1/nodes/1/node.crt" "$1/nodes/1/node.key" .; }
shown() { openssl s_client -connect "${url#https://}" </dev/null 2>/dev/null | openssl x509 -noout -fingerprint; }
as() { # TOKEN PATH [BODY]
	curl -sk "$url/v1/$2" -H "Authorization: Bearer $1-0123456789abcdef" ${3:+-H 'Content-Type: application/json' -d "$3"} >out ||
		fail "curl exits with status $? on $2"
}
# hangup PATTERN: sends SIGHUP, and waits for a new log line that matches.
hangup() {
	local before
	before=$(wc -l <web.log)
	kill -HUP "$web_pid"
	says() { tail -n +$((before + 1)) web.log | grep -qE "$1"; }
	eventually says "$1" || fail "no '$1' after SIGHUP: $(cat web.log)"
}

visitors maria maria bob bob
put old
LOCKD_WEB_ANONYMOUS=local web_start --visitors visitors --https-cert node.crt --https-key node.key
first=$(shown)
as maria open '{"ttl_ms": 600000}' && session=$(jq -r .session out)
as maria acquire "{\"session\": \"$session\", \"name\": \"hers\"}" && expect_text out '"held":true'
for name in maria bob; do
	curl -skN --max-time $((2 * patience)) -H "Authorization: Bearer $name-0123456789abcdef" \
		"$url/v1/observe?name=hers" >"$name" &
	eventually grep -q '^event: leader' $name || fail "$name sees no leader"
done
stream=$!

# An open connection survives the reload.
visitors maria other cyd cyd
put new
timeout "$patience" python3 - "${url#https://}" "$web_pid" web.log <<'END' || fail "an open connection: $(cat web.log)"
import http.client, os, signal, ssl, sys, time
address, pid, log = sys.argv[1:]
connection = http.client.HTTPSConnection(address, context=ssl._create_unverified_context())
connection.request("GET", "/v1/visitor")
assert connection.getresponse().read()
os.kill(int(pid), signal.SIGHUP)
while "reloaded users" not in open(log).read():
    time.sleep(0.05)
connection.request("GET", "/v1/visitor")
answer = connection.getresponse()
assert (answer.status, answer.getheader("Connection")) == (200, None), answer.getheaders()
END
wait $stream || fail "Bob's stream goes on"
second=$(shown)
[ -n "$second" ] && [ "$first" != "$second" ] || fail "the certificate is the old one"
for gone in maria bob; do as $gone nodes && expect_text out 'unknown bearer token'; done
as other renew "{\"session\": \"$session\"}" && expect_text out '"name":"hers"'
as cyd visitor && expect_text out '"name":"cyd"'

# If the user file or the certificate is invalid, its previous version stays in effect, and the other is still reloaded.
visitors maria other maria third maria fourth
hangup "visitors:3: another user has the same name or bearer token"
as cyd visitor && expect_text out '"name":"cyd"'
visitors maria other
cp old/nodes/1/node.key node.key
hangup 'reload incomplete'
expect_text web.log 'check that the key matches the certificate'
[ "$(shown)" = "$second" ] || fail "the certificate has changed"
as cyd nodes && expect_text out 'unknown bearer token'
as other renew "{\"session\": \"$session\"}" && expect_text out '"name":"hers"'
web_stop || fail "exit $? on SIGTERM"
echo ok

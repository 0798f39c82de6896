#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# authentication.sh BIN: checks lockd-web's users against a cluster that requires TLS. A user authenticates with a
# bearer token or a client certificate, and lockd-web connects to the cluster with that user's own certificate.
. "$(dirname "$0")/web.bash"
cluster_begin "$(realpath "$1")" 1
cd "$folder" || exit 1
echo "peer = 1 127.0.0.1:${peer_port[1]} 127.0.0.1:${client_port[1]}" >lockd.conf
{ "$bin/cli/lockctl" cert nodes lockd.conf && "$bin/cli/lockctl" cert user web maria bob eve; } >out 2>&1 || fail "no certificates: $(cat out)"
certs=$folder/lockd-certs node=$folder/lockd-certs/nodes/1
node_start 1 --tls require --tls-ca "$node/ca.crt" --tls-cert "$node/node.crt" --tls-key "$node/node.key" \
	--tls-crl "$node/ca.crl" --first-rule 'anybody all' || fail "the node"

# Invalid user files are rejected.
mkdir who
line() { echo "visitor = $1 0123456789abcdef-$1 $2/$1/user.crt $2/$1/user.key"; }
{ line maria ../lockd-certs/users && line bob ../lockd-certs/users; } >who/visitors
chmod 644 who/visitors
expect_exit 64 "$bin/web/lockd-web" --visitors who/visitors && expect_text err 'is world-readable'
chmod 600 who/visitors
(umask 077 && yes "# comment" | head -c 1M >who/large)
expect_exit 64 "$bin/web/lockd-web" --users who/large && expect_text err 'keep it below 1 MiB'
refused_line() { # TEXT PATTERN
	echo "$1" >who/wrong && chmod 600 who/wrong
	expect_exit 64 "$bin/web/lockd-web" --visitors who/wrong && expect_text err "wrong:1: $2"
}
refused_line 'visitor = eve short' 'the token is shorter than 16'
refused_line 'visitor = eve 0123456789abcdef eve.crt' 'expected a line of the form .user = NAME BEARER_TOKEN'
refused_line 'visitor = eve 0123456789abcdef ../lockd-certs/users/eve/user.crt eve.key' 'who/eve.key: cannot be read'
refused_line 'guest = eve' 'guest: unknown key'

# Mallory's certificate is self-signed, so the cluster rejects her although her bearer token is valid.
mkdir -p who/mallory
openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -noenc -keyout who/mallory/user.key -out who/mallory/user.crt \
	-subj /CN=maria -addext extendedKeyUsage=clientAuth 2>/dev/null || fail "openssl"
line mallory . >>who/visitors

export LOCKD_WEB_ANONYMOUS=local
own=(--tls-ca "$certs/ca.crt" --tls-cert "$certs/users/web/user.crt" --tls-key "$certs/users/web/user.key")
web_start "${own[@]}" --visitors who/visitors --timeout 20s
as() { # TOKEN PATH [BODY]
	curl -s "$url/v1/$2" ${1:+-H "Authorization: Bearer 0123456789abcdef-$1"} ${3:+-H 'Content-Type: application/json' -d "$3"} >out ||
		fail "curl exits with status $? on $2"
}
serves() { curl -s "$url/v1/nodes" >out && grep -q '"leader":1' out; }
eventually serves || fail "no nodes: $(cat out)"
as '' open '{}' && expect_text out 'authentication required: send a bearer token'
as eve nodes && expect_text out 'unknown bearer token'
as mallory open '{}' && expect_text out 'UNREACHABLE|DEADLINE'
as maria visitor && expect_text out '"name":"maria","has_visitors":true,"may_act":true'
as maria open '{"ttl_ms": 600000}' && session=$(jq -r .session out)
as maria acquire "{\"session\": \"$session\", \"name\": \"hers\"}" && expect_text out '"held":true'
as bob renew "{\"session\": \"$session\"}" && expect_text out 'SESSION_EXPIRED'
as bob 'lock?name=hers' && expect_text out '"owner":"maria"'

# The cluster's access rules apply to each user. Bob may read and lock, but cannot recall or revoke the locks of others,
# or see the prefix that only Maria may use.
rule() { expect_exit 0 "$bin/cli/lockctl" rule set "$@" "${own[@]}"; }
rule user:web all && rule anybody see,lock && rule user:maria all && rule user:maria all payroll/
as maria acquire "{\"session\": \"$session\", \"name\": \"payroll/december\"}" && expect_text out '"held":true'
as maria 'lock?name=hers' && token=$(jq .token out)
for order in recall break; do
	as bob $order "{\"name\": \"hers\", \"token\": $token}" && expect_text out '"DENIED".*permission denied by the access rules'
done
sees() { (as "$1" 'locks?order=name') && [ "$(jq -r '[.locks[].name] | join(" ")' out)" = "$2" ]; }
eventually sees maria 'hers payroll/december' || fail "Maria sees $(cat out)"
eventually sees bob hers || fail "Bob sees $(cat out)"
as bob 'observe?name=payroll/december' && expect_text out '"DENIED"'

# A lease belongs to the user's principal, which is the same on an instance that has another certificate of its own.
as bob lease/acquire '{"name": "payroll/lease"}' && expect_text out '"DENIED"'
attempt='{"name": "lease", "request_id": "attempt", "ttl_ms": 600000}'
as maria lease/acquire "$attempt" && lease=$(jq -c '{name: "lease", token}' out)
first_url=$url first_pid=$web_pid
rm web.log
web_start --tls-ca "$certs/ca.crt" --tls-cert "$certs/users/eve/user.crt" --tls-key "$certs/users/eve/user.key" \
	--visitors who/visitors
as bob lease/acquire "$attempt" && expect_text out '"DENIED"'
as bob lease/renew "$lease" && expect_text out '"DENIED"'
as bob lease/release "$lease" && expect_text out '"DENIED"'
as maria lease/renew "$lease" && expect_text out '"held":true'
as maria lease/release "$lease" && expect_text out '^\{\}$'
web_stop || fail "exit $? on SIGTERM"
url=$first_url web_pid=$first_pid

curl -sN --max-time "$patience" -H 'Authorization: Bearer 0123456789abcdef-bob' "$url/v1/observe?name=hers" \
	>observed &
observed=$!
eventually grep -q '^event: leader' observed || fail "Bob does not see who holds hers"
rule user:maria all hers
wait $observed || fail "Bob still observes what he may not see"
as bob 'observe?name=hers' && expect_text out '"DENIED"'
as maria break "{\"name\": \"hers\", \"token\": $token, \"now\": true}" && expect_text out '^\{\}$'
as maria close "{\"session\": \"$session\"}" && expect_text out '^\{\}$'

# Only the node learns that Bob is revoked. His streams end with an error, and Maria's stream continues.
stream() { curl -sN --max-time $((2 * patience)) -H "Authorization: Bearer 0123456789abcdef-$1" "$url/v1/$2" >"$3"; }
stream bob watch watched &
watched=$!
stream bob 'observe?name=other' observed &
observed=$!
stream maria watch kept &
for file in watched observed kept; do eventually grep -q '^id: ' $file || fail "no stream in $file"; done
cp -r "$certs/users/bob" bob # cert revoke deletes the files that the user file names
expect_exit 0 "$bin/cli/lockctl" cert revoke user:bob
cp -r bob "$certs/users"
for pid in $watched $observed; do
	wait "$pid"
	[ $? -eq 18 ] || fail "a stream of a revoked user is not aborted"
done
for file in watched observed; do expect_text $file "^: error: the nodes reject this user's certificate"; done
as bob watch && expect_text out '"DENIED".*the nodes reject'
as bob lease/renew "$lease" && expect_text out '"UNREACHABLE".*rejected our certificate, which has been revoked'
as maria lease/acquire '{"name": "afterwards"}'
eventually grep -q afterwards kept || fail "Maria's stream has ended: $(cat kept)"
web_stop || fail "exit $? on SIGTERM"

# Over HTTPS, a client certificate replaces the bearer token if it belongs to a configured user and the CA has signed
# it.
expect_exit 64 "$bin/web/lockd-web" --https-cert "$node/node.crt" && expect_text err 'must be used together'
expect_exit 64 "$bin/web/lockd-web" --listen 127.0.0.1:0 --https-cert "$node/node.crt" --https-key who/mallory/user.key &&
	expect_text err 'check that the key matches the certificate'
web_start "${own[@]}" --visitors who/visitors --https-cert "$node/node.crt" --https-key "$node/node.key" --https-ca "$certs/ca.crt"
shows() { # FOLDER NAME
	curl -s --cacert "$certs/ca.crt" --cert "$1/user.crt" --key "$1/user.key" "$url/v1/visitor" >out
	expect_text out "\"name\":$2,"
}
shows "$certs/users/maria" '"maria"'
shows "$certs/users/eve" null
shows who/mallory null
web_stop || fail "exit $? on SIGTERM"
echo ok

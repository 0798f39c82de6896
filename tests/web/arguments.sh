#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# arguments.sh BIN: lockd-web reports probable mistakes in its command line and in the user file, and never logs a
# bearer token.
. "$(dirname "$0")/web.bash"
cluster_begin "$(realpath "$1")" 1
node_start 1 || fail "the node does not start"
cd "$folder" || exit 1
token=5d0f8a52c41be9d37a6612fe0c9b84d1
other=77e1c0a94b3d5f6281ac90d3e4b5f607
touch users && chmod 600 users

refused() { expect_exit 64 timeout "$patience" "$bin/web/lockd-web" --listen 127.0.0.1:0 "$@"; }
refused --host --open && expect_text err 'did you mean: lockd-web --listen 127.0.0.1:0 --host NAME --open$'
refused --act=no && expect_text err 'takes no value'
refused --listen ::1:7680 && expect_text err 'in brackets: \[::1\]:7680'
refused --endpoints ::1:7600 && expect_text err 'in brackets: \[::1\]:7600'

for line in "visitor = $token deploy" "$token = deploy" "deploy $token==" "[visitor] deploy $token" \
	"visitor = deploy certificates/deploy.crt users $token"; do
	printf '%s\n' "$line" "visitor = backup $other" >users
	refused --visitors users && expect_text err 'users:1: '
	grep -q $token err && fail "the message has the token: $(cat err)"
done
# A line whose certificate does not exist only disables its user at startup.
for files in "deploy.key $token" "$token k"; do
	echo "visitor = deploy certificates/deploy.crt $files" >users
	refused --check-config --visitors users && expect_text err 'users:1: '
	grep -q $token err && fail "the message has the token: $(cat err)"
done

cat >users <<END
visitor = deploy "$token"
visitor = 'backup $other'
visitor = ${token}00 deployment-pipeline
END
web_start --visitors users --timeout 1s --timeout 2s --host https://locks.example:8443/
expect_text web.log 'timeout is given more than once.*--host never matches.*users --timeout 2s --host locks.example$'
expect_text web.log 'users:1: the token is quoted'
expect_text web.log 'users:2: the token is quoted'
expect_text web.log 'users:3: .*if the columns are swapped'
user_of() { curl -s "$url/v1/visitor" -H "Authorization: Bearer $1" >out; }
user_of $token && expect_text out '"name":"deploy"'
user_of "\"$token\"" && expect_text out '"name":"deploy"'
user_of $other && expect_text out 'backup"'
user_of "\"$other\"" && expect_text out 'unknown bearer token'
web_stop || fail "exit $? on SIGTERM"
grep -q -e $token -e $other web.log && fail "the log has a token: $(cat web.log)"

# The standard names, and the shortest abbreviations of the older ones.
printf '%s\n' "user = deploy $token" "visitor = backup $other" >users
for options in '--users users --allow-writes' '--vi users --a'; do
	# shellcheck disable=SC2086
	web_start $options
	user_of $token && expect_text out '"name":"deploy"'
	curl -s "$url/v1/visitor" >out
	expect_text out '"may_act":true'
	web_stop || fail "exit $? on SIGTERM"
done

# --no-anonymous closes every path of the API to local clients.
refused --no-anonymous && expect_text err 'add --users FILE'
refused --no-anonymous --check-config && expect_text err 'add --users FILE'
for option in open allow-writes; do
	refused --no-anonymous --users users --$option && expect_text err "with --$option"
done
free_ports 1
web_start --no-anonymous --users users --listen-metrics "127.0.0.1:${ports[-1]}"
status() { curl -s --max-time "$patience" -o out -w '%{http_code}' "$@"; }
is_open() { [ "$(status "$@")" = 200 ]; }
for path in / /user.js /readyz /v1/openapi.json; do eventually is_open "$url$path" || fail "$path is closed"; done
paths=$(jq -r '.paths | to_entries[] | "\(if .value.post then "POST" else "GET" end) \(.key)"' out)
expect_text <(echo "$paths") '^GET /v1/lock$'
while read -r method path; do
	case $path in /readyz | /v1/openapi.json) continue ;; esac
	[ "$(status -X "$method" "$url$path")" = 401 ] || fail "$path needs no credentials: $(<out)"
done <<<"$paths"
[ "$(status -u proxy:password "$url/v1/locks")" = 401 ] || fail "a proxy's credentials are accepted"
eventually is_open --oauth2-bearer $token "$url/v1/locks" || fail "a user is refused: $(<out)"
is_open "http://127.0.0.1:${ports[-1]}/metrics" || fail "the metrics are closed"
web_stop || fail "exit $? on SIGTERM"
echo ok

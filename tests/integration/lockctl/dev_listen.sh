#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# dev_listen.sh BUILD: tests `lockctl dev --listen` in a private network. The gateways treat a client at one of its
# additional addresses as remote.
. "$(dirname "$0")/../harness/doc_commands.bash"
build=$(realpath "$1")
doc_isolate "$(realpath "$0")" "$build"
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cd "$work" && mkdir temporary || exit 1
export PATH=$build/cli:$PATH TMPDIR=$work/temporary XDG_CONFIG_HOME=$work
unset LOCKD_ENDPOINTS
echo '10.1.0.1 dev.test' >hosts
echo '127.0.0.1 localhost' >>hosts
ip link set lo up && ip address add 10.1.0.1 dev lo && mount --bind hosts /etc/hosts || fail "no private network"

same() { [ "$1" = "$2" ] || fail "line ${BASH_LINENO[0]}: '$1' instead of '$2'"; }
http() { curl -gs --noproxy '*' -m "$patience" -o out -w '%{http_code}' "$@"; }
exposed() { ss -Hltn | awk '$4 !~ /^127.0.0.1:/ {print $4}' | sort | xargs; }

# acquire URL [TOKEN]: prints the HTTP status.
acquire() {
	http "$1/v1/lease/acquire" -H 'Content-Type: application/json' ${2:+-H "Authorization: Bearer $2"} \
		-d "{\"name\": \"$BASHPID\", \"wait_ms\": 0}"
}

# redis HOST COMMAND...: prints the first word of the last reply.
redis() (
	exec 3<>"/dev/tcp/$1/7379"
	for command in "${@:2}"; do
		printf '%s\r\n' "$command" >&3
		IFS=$' \r' read -r -t "$patience" reply _ <&3
	done
	echo "$reply"
)

# start ARGUMENT...: starts lockctl dev, and sets the variables that it prints.
start() {
	: >dev.log
	LOCKD_BEARER_TOKEN=token-of-another-cluster lockctl dev "$@" >variables 2>dev.log &
	dev=$!
	doc_await 'dev: ready' dev.log
	LOCKD_BEARER_TOKEN='' LOCKD_ALLOW_PLAINTEXT=''
	eval "$(sed 's/^export //' variables)"
	token=$LOCKD_BEARER_TOKEN
}

stop() {
	kill "$dev"
	wait "$dev"
	same "$?$(ls -A temporary)" 0
}

# refuses STATUS PATTERN ADDRESS
refuses() {
	timeout "$patience" lockctl dev --listen "$3" -- true >out 2>&1
	[ $? = "$1" ] && grep -q -e "$2" out || fail "no refusal of '$3' with '$2'"
}

for address in '' 7680 0.0.0.0 :7680 '*:65536' ::1:7680 http://127.0.0.1:7680 'a b:1' "$(printf %0400d 0):1"; do
	refuses 64 --listen "$address"
done
refuses 70 'lockd-web needs 10.1.0.2:80; give --listen an address of this host' 10.1.0.2:80
lockctl complete -- dev --l | grep -q '^--listen.address of lockd-web' || fail "the completion"

start --listen 0.0.0.0:8000
[[ $token =~ ^[0-9a-f]{32}$ ]] || fail "the token is '$token'"
grep -q 'warning: with --listen 0.0.0.0:8000, other hosts' dev.log || fail "no warning"
! grep -sf <(echo "$token") dev.log /proc/[0-9]*/cmdline || fail "the token is in the log or in a command line"
same "$LOCKD_ALLOW_PLAINTEXT" 1
same "$(exposed)" '0.0.0.0:7379 0.0.0.0:8000'
same "$LOCKD_GATEWAYS $LOCKD_REDIS_SENTINELS" 'http://127.0.0.1:8000 127.0.0.1:7379'
same "$LOCKD_REDIS_URL" "redis://default:$token@127.0.0.1:7379"
for host in 10.1.0.1 127.0.0.1; do
	same "$(acquire "http://$host:8000" "$token")" 200
	same "$(acquire "http://$host:8000" token-of-another-cluster)" 401
	same "$(redis $host "SET $host a NX PX 9000")" -NOAUTH
	same "$(redis $host "AUTH default $token" "SET $host a NX PX 9000")" +OK
done
same "$(acquire http://10.1.0.1:8000) $(acquire http://127.0.0.1:8000)" '401 401'
same "$(http http://10.1.0.1:8000/v1/locks)" 401
same "$(acquire http://dev.test:8000 "$token")" 403
refuses 70 'lockd-web needs 127.0.0.1:8000; give --listen' 127.0.0.1:8000

# A command gets free ports and a token of its own.
export -f acquire http
same "$(patience=$patience lockctl dev --listen '*:0' -- bash -c 'echo "${LOCKD_GATEWAYS%:*}" \
	$(acquire "$LOCKD_GATEWAYS" "$LOCKD_BEARER_TOKEN") $(acquire "$LOCKD_GATEWAYS" "$0")' "$token" 2>command.log)" \
	'http://127.0.0.1 200 401'
grep -q 'warning: with --listen' command.log || fail "no warning with a command"
# Only the usual spellings of the loopback address count as local.
lockctl dev --listen 127.0.0.2:0 -- bash -c '[ -n "$LOCKD_BEARER_TOKEN" ]' 2>command.log || fail "no token"
stop

start --listen dev.test:8000
same "$(exposed)" '10.1.0.1:7379 10.1.0.1:8000'
same "$(acquire "$LOCKD_GATEWAYS" "$token") $(acquire http://dev.test:8000 "$token")" '200 200'
stop

loopback=(127.0.0.1 localhost)
if ip address add fd01::1 dev lo nodad; then
	loopback+=('[::1]')
	start --listen '[::]:8000'
	same "$LOCKD_GATEWAYS $LOCKD_REDIS_SENTINELS" 'http://[::1]:8000 [::1]:7379'
	same "$(acquire 'http://[fd01::1]:8000' "$token") $(acquire 'http://[fd01::1]:8000')" '200 401'
	stop
fi
for host in "${loopback[@]}"; do
	start --listen "$host:0"
	same "$token$LOCKD_ALLOW_PLAINTEXT$(grep 'warning: with' dev.log)" ''
	same "$(acquire "$LOCKD_GATEWAYS")" 200
	stop
done
echo ok

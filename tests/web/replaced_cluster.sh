#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# replaced_cluster.sh BUILD: checks that lockd-web, lockctl and Python clients continue or exit after a forced recovery
# and a restore, but not because of a mere outage or a node of another cluster among their endpoints.
. "$(dirname "$0")/web.bash"
source=$(realpath "$(dirname "$0")/../..")
cluster_begin "$1" 2
cd "$folder" || fail "cannot enter $folder"

# Nodes 1 and 2 are separate clusters. The programs have both addresses, but find node 1 first.
peers_are 1
node_start 1
eventually "$lockctl" lock first -- true || fail "the cluster does not serve"
expect_exit 0 "$lockctl" backup backup
(umask 077 && echo 'visitor = bob 0123456789abcdef' >visitors)
web_start --act --timeout 2s --visitors visitors
export no_proxy='*'

# request USER PATH [BODY]: prints the response.
request() {
	local options=(-sSN --max-time 600 -H 'Content-Type: application/json')
	[ "$1" = anonymous ] || options+=(-H 'Authorization: Bearer 0123456789abcdef')
	curl "${options[@]}" "${url%/}/v1/$2" ${3:+-d "$3"}
}
responds() { request "${@:2}" | jq -e "$1"; } # FILTER USER PATH [BODY]
check() { eventually responds "$@" || fail "not $1: $(request "${@:2}") $(cat web.log)"; }

declare -A pid session
start() { # NAME COMMAND…
	"${@:2}" >"$1" 2>&1 </dev/null &
	pid[$1]=$!
}
has_exited() { ! kill -0 "${pid[$1]}"; }
expect_end() { # NAME STATUS PATTERN
	local status=0
	eventually has_exited "$1" || fail "$1 keeps running: $(cat -v "$1")"
	wait "${pid[$1]}" || status=$?
	[ $status -eq "$2" ] || fail "$1 exits with status $status: $(cat -v "$1")"
	expect_text "$1" "$3"
}
await_text() { eventually grep -qE "$2" "$1" || fail "no '$2' in $1: $(cat -v "$1")"; }

open_sessions() {
	for user in anonymous bob; do
		session[$user]="{\"session\": $(request $user open '{"ttl_ms": 600000}' | jq .session)}"
		check '.lease_ms > 0' $user renew "${session[$user]}"
	done
}
check_sessions_lost() {
	for user in anonymous bob; do check '.error.status == "SESSION_EXPIRED"' $user renew "${session[$user]}"; done
}
replace_cluster() { # SUBCOMMAND…
	expect_exit 0 "$bin/lockd/lockd" "$@" --data node1 --node 1 "${peer_flags[@]}" --yes
	node_start 1
	eventually "$lockctl" cluster resume --yes --endpoints "127.0.0.1:${client_port[1]}" || fail "no new cluster"
}

open_sessions
check .held anonymous acquire "$(jq '. + {name: "old", value: "old"}' <<<"${session[anonymous]}")"
check 'any(.locks[]; .name == "old")' bob locks
start watch "$lockctl" watch
start observe "$lockctl" observe old
start top env TERM=xterm script -qefc "stty rows 24 cols 80; '$lockctl' top" /dev/null
start lease "$lockctl" lease acquire old
start http_lease request bob lease/acquire '{"name": "old", "wait_ms": 600000}'
start http_watch request anonymous watch
start http_observe request bob 'observe?name=old'
streams=() leaders=(http http.aio)
# Python cannot load a library that was built with a sanitizer.
ldd "$lockctl" | grep -q 'lib[at]san' || streams=(watch observe) leaders+=(lockd lockd.aio)
for stream in "${streams[@]}"; do
	start "python_$stream" env PYTHONPATH="$source/sdk/python" LD_LIBRARY_PATH="$bin/client-lib" python3 -Buc "
import lockd
client = lockd.Client()
print(client.holder('old').value)
list(client.$stream('old'))"
	await_text "python_$stream" '^old$'
done
for client in "${leaders[@]}"; do
	backend=LD_LIBRARY_PATH=$bin/client-lib
	[[ $client != http* ]] || backend=LOCKD_ENDPOINTS=$url
	start "$client" env PYTHONPATH="$source/sdk/python" "$backend" \
		python3 -Bu "$source/tests/python/replaced_leader.py" "$client"
	await_text "$client" '^term 1$'
done
start python_http env PYTHONPATH="$source/sdk/python" LOCKD_ENDPOINTS="$url" python3 -Buc "
import lockd
for event in lockd.Client().observe('old'):
    print(event.value)
    if event.value == 'new':
        break"
await_text python_http '^old$'
check '.waiting == 2' anonymous 'lock?name=old'
for name in observe top http_observe; do await_text $name old; done
await_text http_watch '^id: '
has_watch_started() { "$lockctl" lock probe -- true && grep -q probe watch; }
eventually has_watch_started || fail "the watch does not start"

# A node of another cluster is ignored while the programs' own cluster has a leader.
peers_are 2
node_start 2
peers_are 1
check 'any(.nodes[]; .reason // "" | test("another cluster"))' anonymous nodes
sleep 6
node_kill 2
for user in anonymous bob; do expect_exit 0 responds '.lease_ms > 0' $user renew "${session[$user]}"; done

# A long outage does not replace the cluster either.
node_kill 1
sleep 6
for name in watch observe top lease http_lease http_watch; do
	! has_exited $name 2>/dev/null || fail "$name has ended in an outage: $(cat -v $name)"
done

replace_cluster recover
for name in watch observe top lease; do expect_end $name 69 "lockctl: $name.*restore or forced recovery; a new"; done
for stream in "${streams[@]}"; do expect_end "python_$stream" 1 'WrongCluster: .*create a new Client'; done
for client in "${leaders[@]}"; do await_text "$client" '^term 2$'; done
expect_end http_lease 0 DEADLINE
expect_end http_watch 0 '^id: 0-0$'
expect_end http_observe 0 '^id: 1$'
check_sessions_lost
for user in anonymous bob; do check .held $user lease/acquire "{\"name\": \"$user\", \"wait_ms\": 0}"; done

# A restore loses the lock that the cache lists and that lockctl waits for.
open_sessions
check 'any(.locks[]; .name == "old")' bob locks
expect_exit 0 "$lockctl" lease acquire lost --ttl 10m
start lock "$lockctl" lock lost --ttl 3s --wait 1h -- echo granted
check '.waiting == 1' anonymous 'lock?name=lost'
node_kill 1
mv node1 node1.old
replace_cluster restore backup
expect_end lock 0 '^granted$'
for client in "${leaders[@]}"; do expect_end "$client" 0 '^term 3$'; done
check_sessions_lost
for user in anonymous bob; do
	check '.locks' $user 'locks?prefix=old'
	expect_exit 0 responds '.total == 0' $user 'locks?prefix=old'
done
check '.leader == 1' anonymous nodes
check '.terms | length == 1' anonymous terms

# Resumed streams report a gap, with their last ID as well as with a revision that the new cluster has not reached.
last_id() { sed -n 's/^id: //p' "$1" | tail -n 1; }
start last_watch request bob "watch?resume=$(last_id http_watch)"
start last_observe request bob "observe?name=old&since=$(last_id http_observe)"
start ahead_watch request bob 'watch?resume=ffff0000%2B1'
start ahead_observe request bob 'observe?name=old&since=4294901760'
for name in {last,ahead}_{watch,observe}; do await_text "$name" '^event: gap'; done
check .held bob lease/acquire '{"name": "old", "value": "new", "wait_ms": 0}'
for name in {last,ahead}_{watch,observe}; do await_text "$name" '"value":"new"'; done
expect_end python_http 0 '^new$'
web_stop || fail "exit $? on SIGTERM: $(cat web.log)"

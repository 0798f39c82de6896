#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# every_interface.sh BUILD SOURCE: locks that are held through lockctl, Python and HTTP survive kill -9 of the leader.
# After their release, the waiters get greater tokens. locks/lock_modes.sh tests the C library with leader failures.
source=$2
. "$source/tests/web/web.bash"
cluster_begin "$1" 3
interfaces=(lockctl python http)
secured_start
eventually "$lockctl" lease acquire first --ttl 10m --request-id first || fail "the cluster does not serve"
secured_web_start

post() {
	curl -sS --fail-with-body --cacert "$ca_directory/ca.crt" --oauth2-bearer "$LOCKD_BEARER_TOKEN" "$url/v1/$1" \
		-H 'Content-Type: application/json' -d "$2"
}
lock_is() { "$lockctl" show "$1" --json | jq -e "$2"; }

# Each holder writes its token to a file. The two programs hold their locks until the file `release` exists.
# shellcheck disable=SC2016 # The command's shell expands the variables.
"$lockctl" lock lockctl --ttl 60s -- sh -c '
	echo "$LOCKD_TOKEN" >"$0/lockctl.token"
	until [ -e "$0/release" ]; do sleep 0.1; done' "$folder" &
programs=($!)
LD_LIBRARY_PATH=$bin/client-lib PYTHONPATH=$source/sdk/python python3 -B - "$folder" >"$folder/python.token" <<'END' &
import os, sys, time
import lockd

with lockd.Client() as client, client.session(ttl=60) as session, session.acquire("python") as lock:
    print(lock.token, flush=True)
    while not os.path.exists(sys.argv[1] + "/release"):
        time.sleep(0.1)
END
programs+=($!)
expect_exit 0 post lease/acquire '{"name": "http", "ttl_ms": 120000}'
jq -r .token "$folder/out" >"$folder/http.token"
lease=$(jq -c '{name: "http", token}' "$folder/out")

for name in "${interfaces[@]}"; do
	eventually test -s "$folder/$name.token" || fail "$name does not acquire its lock"
	"$lockctl" lock "$name" --ttl 60s -- printenv LOCKD_TOKEN >"$folder/$name.next" &
	programs+=($!)
	eventually lock_is "$name" '.waiting == 1' || fail "no session waits for $name"
done

leader=$(cluster_wait_leader) || fail "no leader"
node_kill "$leader"
cluster_wait_leader >/dev/null || fail "no leader after the failure of node $leader"

for name in "${interfaces[@]}"; do
	eventually lock_is "$name" ".token == \"$(<"$folder/$name.token")\" and .waiting == 1" ||
		fail "$name has changed with the leader: $("$lockctl" show "$name")"
	expect_exit 75 "$lockctl" lock "$name" --try -- true
done
expect_exit 0 post lease/renew "$lease"
expect_exit 0 post lease/release "$lease"
touch "$folder/release"
for program in "${programs[@]}"; do wait "$program" || fail "a holder or waiter has ended with status $?"; done
for name in "${interfaces[@]}"; do
	[ "$(<"$folder/$name.next")" -gt "$(<"$folder/$name.token")" ] || fail "the token of $name has not increased"
done
echo ok

#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# config_environment.sh BUILD: checks that every configuration key has an environment variable, and that a node
# configured as in a container takes its ID from the host name and waits for that name to resolve. The second part needs
# private namespaces.
if [ -z "${LOCKD_OWN_NETWORK:-}" ] && unshare --net --mount --uts true 2>/dev/null; then
	LOCKD_OWN_NETWORK=1 exec unshare --net --mount --uts "$0" "$@"
fi
# shellcheck source=tests/integration/harness/test.bash
. "$(dirname "$0")/../harness/test.bash"
cluster_begin "$1" 1
lockd=$bin/lockd/lockd

keys=$("$lockd" --help | sed -n 's/^  --//p')
grep -qx log-format <<<"$keys" || fail "--help lists no keys"
for key in $keys; do
	variable=LOCKD_CONF_$(tr a-z- A-Z_ <<<"$key")
	expect_exit 64 env "$variable=" "$lockd" --check-config
	expect_text "$folder/err" "^lockd: $variable=: must be"
done

if [ -z "${LOCKD_OWN_NETWORK:-}" ]; then
	echo "skipped: waiting for the host name, because network namespaces need root"
	exit 0
fi
ip link set lo up
echo 'hosts: files' >"$folder/nsswitch.conf"
: >"$folder/hosts"
for file in nsswitch.conf hosts; do mount --bind "$folder/$file" "/etc/$file" || fail "cannot mount $file"; done
hostname lockd-4 || fail "cannot set the host name"
export LOCKD_CONF_NODE=ordinal LOCKD_CONF_DATA=$folder/data LOCKD_CONF_PEER='5 lockd-4.test:7601 lockd-4.test:7600'
export LOCKD_CONF_TLS=off
log=$folder/node1.log

# start: returns when the node waits for its name.
start() {
	: >"$log"
	"$lockd" 2>>"$log" &
	node_pid[1]=$!
	eventually grep -q "host name to resolve: address=lockd-4.test:7601 .*cannot be resolved" "$log" ||
		fail "the node does not wait for its name"
}

start
kill -TERM "${node_pid[1]}"
wait "${node_pid[1]}" || fail "SIGTERM during the wait caused exit status $?"

start
echo '192.0.2.1 lockd-4.test' >"$folder/hosts"
eventually grep -q 'does not resolve to an address of this machine' "$log" ||
	fail "the node does not outlast a stale address"
echo '127.0.0.5 lockd-4.test' >"$folder/hosts"
eventually grep -q 'opened: node=5 ' "$log" || fail "the node did not start as node 5"
expect_exit 0 "$bin/cli/lockctl" --endpoints lockd-4.test:7600 lock a --wait $patience -- true

# The node does not wait for other errors, or for a name that is not its own.
expect_exit 1 timeout $patience "$lockd" --data "$folder/other"
expect_text "$folder/err" 'cannot listen on lockd-4.test:7601: Address in use'
expect_exit 1 timeout $patience "$lockd" --data "$folder/other" --listen-peer other.test:7601
expect_text "$folder/err" 'cannot listen on other.test:7601: the host name cannot be resolved'
echo ok

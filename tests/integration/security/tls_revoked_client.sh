#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# tls_revoked_client.sh BUILD SOURCE: checks that clients that wait indefinitely report the revocation of their
# certificate, and that a Python stream continues after the certificate is replaced.
. "$(dirname "$0")/../harness/test.bash"
export LOCKD_CONF_FIRST_RULE='anybody all'
source=$(realpath "$2")
cluster_begin "$(realpath "$1")" 1
cd "$folder" || exit 1
echo "peer = 1 127.0.0.1:${peer_port[1]} 127.0.0.1:${client_port[1]}" >lockd.conf
expect_exit 0 "$lockctl" cert nodes lockd.conf
expect_exit 0 "$lockctl" cert user ann bob
node=lockd-certs/nodes/1
node_start 1 --tls require --tls-ca $node/ca.crt --tls-cert $node/node.crt --tls-key $node/node.key --tls-crl $node/ca.crl
export LOCKD_TLS_CA=$node/ca.crt LOCKD_TLS_CERT=lockd-certs/users/ann/user.crt LOCKD_TLS_KEY=lockd-certs/users/ann/user.key
cluster_wait_leader >/dev/null || fail "no leader"
cp -r lockd-certs/users/bob .
"$lockctl" lock held --ttl 5m >/dev/null &
eventually "$lockctl" show held || fail "ann does not get the lock"

# start NAME COMMAND…: runs the command with Bob's certificate, and writes its output to the file NAME.
declare -A pid
start() {
	LOCKD_TLS_CERT=bob/user.crt LOCKD_TLS_KEY=bob/user.key timeout $((2 * patience)) "${@:2}" >"$1" 2>&1 &
	pid[$1]=$!
}
start watch "$lockctl" watch
start observe "$lockctl" observe held
start top env TERM=xterm script -qefc "stty rows 24 cols 80; '$lockctl' top" /dev/null
streams=()
# Python cannot load a library that was built with a sanitizer.
ldd "$lockctl" | grep -q 'lib[at]san' || streams=(watch observe aio_watch aio_observe)
for stream in "${streams[@]}"; do
	start "python_$stream" env PYTHONPATH="$source/sdk/python" LD_LIBRARY_PATH="$bin/client-lib" \
		python3 -Bu "$source/tests/python/revoked_stream.py" "$stream"
done
[ ${#streams[@]} -eq 0 ] || start python_lead env PYTHONPATH="$source/sdk/python" LD_LIBRARY_PATH="$bin/client-lib" \
	python3 -Bc 'import lockd; lockd.Client().lead("elected", lambda guard: guard.wait_stop(), ttl=3)'

has_event() { "$lockctl" lock other -- true && [ -s watch ]; }
has_waiters() { "$lockctl" show held --json | jq -e '.waiting == 3'; }
eventually has_event || fail "the watch does not start"
eventually test -s observe || fail "the observation does not start"
eventually grep -q held top || fail "top shows no lock: $(cat -v top)"
for stream in "${streams[@]}"; do
	eventually grep -q started "python_$stream" || fail "Python's $stream does not start: $(cat "python_$stream")"
done
start lock "$lockctl" lock held --ttl 3s --timeout 5s -- true
start lock_with_wait "$lockctl" lock held --ttl 3s --wait 1h -- true
start campaign "$lockctl" campaign held bob --ttl 3s --forever -- true
eventually has_waiters || fail "bob does not wait for the lock"

expect_exit 0 "$lockctl" cert revoke user:bob
kill -HUP "${node_pid[1]}"
cause='rejected our certificate, which has been revoked'
for name in watch observe top lock lock_with_wait campaign; do
	wait "${pid[$name]}"
	status=$?
	[ $status -eq 69 ] || fail "$name exits with status $status: $(cat -v "$name")"
	expect_text "$name" "lockctl: ${name%%_*}: .*$cause"
done
for stream in "${streams[@]}"; do
	eventually grep -q "$cause" "python_$stream" || fail "Python's $stream reports no cause: $(cat "python_$stream")"
done
if [ ${#streams[@]} -gt 0 ]; then
	wait "${pid[python_lead]}"
	expect_text python_lead "lockd.errors.Unreachable: .*$cause"
fi

expect_exit 0 "$lockctl" cert user bob
cp lockd-certs/users/bob/user.* bob
expect_exit 0 "$lockctl" lock later -- true
for stream in "${streams[@]}"; do
	wait "${pid[python_$stream]}" || fail "Python's $stream does not continue: $(cat "python_$stream")"
done
echo ok

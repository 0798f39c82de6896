#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# config_errors.sh BUILD: checks on a real node how lockd handles mistakes in configuration files, the data directories
# that such mistakes leave behind, and SIGHUP.
. "$(dirname "$0")/../harness/test.bash"
cluster_begin "$1" 1
lockd=$bin/lockd/lockd lockctl=$bin/cli/lockctl conf=$folder/lockd.conf
token() { $lockctl --timeout $patience lock "$1" -- sh -c 'echo "$LOCKD_TOKEN"'; }

# A trailing comment is not part of the data directory's name. If an earlier version created a directory with the
# comment in its name, lockd refuses to start and suggests a rename.
peer_flags=()
"$lockd" --data "$folder/data" --listen-client "127.0.0.1:${client_port[1]}" --listen-peer "127.0.0.1:${peer_port[1]}" \
	>"$folder/earlier.log" 2>&1 &
earlier=$!
before=$(token job) || fail "no lock"
kill $earlier
wait $earlier

# An environment file leaves such text in a value. lockd accepts it only if that exact directory contains data.
for tail in ' # SSD' ' ' $'\r'; do
	LOCKD_CONF_DATA=$folder/data$tail expect_exit 64 timeout $patience "$lockd" --listen-client 127.0.0.1:0 \
		--listen-peer 127.0.0.1:0
	[ ! -e "$folder/data$tail" ] || fail "a directory was created beside the intended one"
	mv -T "$folder/data" "$folder/data$tail"
	LOCKD_CONF_DATA=$folder/data$tail expect_exit 0 "$lockd" --check-config
	mv -T "$folder/data$tail" "$folder/data"
done
mv -T "$folder/data" "$folder/data # SSD"
cat >"$conf" <<END
data = $folder/data # SSD
listen-client = 127.0.0.1:${client_port[1]}	# clients
listen-peer = 127.0.0.1:${peer_port[1]}
END
expect_exit 64 "$lockd" --check-config --config "$conf"
expect_exit 64 "$lockd" --config "$conf"
expect_text "$folder/err" "mv -T '$folder/data # SSD' '$folder/data'"
[ ! -e "$folder/data" ] || fail "a folder was made beside the old one"
mv -T "$folder/data # SSD" "$folder/data"

# node_start() would pass another data directory, so start this node with only its configuration file.
"$lockd" --config "$conf" >"$folder/node1.log" 2>&1 &
node=$!
after=$(token job) || fail "no lock after the folder was moved"
[ "$after" -gt "$before" ] || fail "token $after after $before"

# SIGHUP applies the log level and logs the changed keys that need a restart. After an invalid file, the node logs the
# error and keeps serving.
logged() { grep -qE -- "$1" "$folder/node1.log"; }
sed -i 's/^data/log-level = debug\nheartbeat-ms = 40\ndata/' "$conf"
kill -HUP $node
eventually logged 'reloaded: log-level=debug' || fail "the log level was not read again"
eventually logged 'require a restart: keys="heartbeat-ms"' || fail "the changed key was not named"
echo 'heartbeat-ms = fast' >>"$conf"
kill -HUP $node
eventually logged 'heartbeat-ms = fast: ' || fail "the fault was not named"
token job >/dev/null || fail "the node does not serve after SIGHUP"
kill $node
wait $node || fail "status $? after SIGTERM"

# A node that first ran as a single-node cluster, and is then configured with peers, reports the mismatch.
peers=(--peer "1 127.0.0.1:${peer_port[1]} 127.0.0.1:${client_port[1]}" --peer '2 127.0.0.1:1 127.0.0.1:2')
expect_exit 1 "$lockd" --node 2 --data "$folder/data" "${peers[@]}" --listen-client 127.0.0.1:0 --listen-peer 127.0.0.1:0
expect_text "$folder/err" 'single-node cluster of node 1, but this is node 2\. .* run lockd reset .*--start-over'
"$lockd" --node 1 --data "$folder/data" "${peers[@]}" >"$folder/node1.log" 2>&1 &
node=$!
eventually logged 'single-node cluster that does not include node 2' || fail "node 2 is not missed"
kill $node
wait $node

# A new cluster refuses to advertise a wildcard. An existing node starts with a warning, here in JSON.
wild=(--peer "1 0.0.0.0:${peer_port[1]} 127.0.0.1:${client_port[1]}" --peer '2 127.0.0.1:1 127.0.0.1:2'
	--listen-peer "127.0.0.1:${peer_port[1]}")
expect_exit 1 timeout $patience "$lockd" --data "$folder/new" "${wild[@]}"
expect_text "$folder/err" 'peer line of node 1 advertises 0.0.0.0:.*wildcard address in listen-peer'
"$lockd" --data "$folder/data" "${wild[@]}" --log-format json >"$folder/node1.log" 2>&1 &
node=$!
eventually logged '"message":"ready","node":"1"' || fail "an existing node does not start"
kill $node
wait $node
expect_exit 0 jq -se 'any(.level == "warning" and (.message | contains("advertises 0.0.0.0")))' "$folder/node1.log"

# Errors about listening name the cause.
expect_exit 1 "$lockd" --data "$folder/new" --listen-peer "127.0.0.1:${peer_port[1]}" --listen-client "127.0.0.1:${peer_port[1]}"
expect_text "$folder/err" 'configured to use the address twice'
expect_exit 1 "$lockd" --tls off --data "$folder/new" --listen-peer 192.0.2.1:7601
expect_text "$folder/err" 'no interface of this machine has this address'
expect_exit 1 timeout $patience "$lockd" --data "$folder/new" --listen-peer 127.0.0.1:0 --listen-client 127.0.0.1:0 --listen-local "$conf"
expect_text "$folder/err" 'the path exists and is not a socket'

#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# stream_outage.sh BUILD: event streams report an outage in their comments, stay open, and continue after it.
. "$(dirname "$0")/web.bash"
cluster_begin "$1" 1
node_start 1 --groups 3 || fail "the node does not start"
eventually "$bin/cli/lockctl" health || fail "the cluster does not serve"
web_start --act

for route in watch observe; do
	query=$([ $route = watch ] || echo '?name=job')
	curl -sN --noproxy '*' "${url%/}/v1/$route$query" >"$folder/$route" &
done
last_comment_is() { grep '^:' "$folder/$1" | tail -n 1 | grep -qx "$2"; }
await_comments() {
	for route in watch observe; do
		eventually last_comment_is $route "$1" || fail "$route does not send '$1': $(cat "$folder/$route")"
	done
}

await_comments :
freeze "${node_pid[1]}"
await_comments ': unavailable: .*'
thaw "${node_pid[1]}"
await_comments :
expect_exit 0 "$bin/cli/lockctl" lock job --timeout "${patience}s" -- true
eventually grep -qx 'event: granted' "$folder/watch" || fail "the watch does not continue"
eventually grep -qx 'event: leader' "$folder/observe" || fail "the observation does not continue"
echo ok

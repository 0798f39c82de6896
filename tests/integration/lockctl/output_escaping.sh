#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Checks names, values and labels that contain invisible or bidirectional control characters: every verb prints them as
# \xNN, and JSON output preserves them.
. "$(dirname "$0")/../harness/test.bash"
cluster_begin "$1" 1
trap cluster_end EXIT
export LC_ALL=C.UTF-8
node_start 1
cluster_wait_leader >/dev/null || fail "no leader"

name=$'pay\u202eroll' value=$'10.0\u200b.0.1' label=$'make\u2066 all'
# shows WORD… -- VERB…: the output of the verb must contain every WORD and no invisible character.
shows() {
	local words=()
	until [ "$1" = -- ]; do words+=("$1") && shift; done
	shift
	timeout $patience "$lockctl" "$@" >"$folder/out" 2>&1
	! grep -qP '[\x{200b}-\x{200f}\x{202a}-\x{202e}\x{2060}-\x{206f}]' "$folder/out" || fail "$* hides something: $(cat -v "$folder/out")"
	for word in "${words[@]}"; do grep -qF -- "$word" "$folder/out" || fail "$* shows no $word: $(cat "$folder/out")"; done
}

$lockctl campaign "$name" "$value" --label "$label" --ttl 5m >/dev/null &
eventually "$lockctl" leader "$name" || fail "nobody leads"
$lockctl campaign "$name" "$value" --label "$label" --ttl 5m >/dev/null &
waits() { $lockctl show "$name" --json | jq -e '.waiting == 1'; }
eventually waits || fail "nobody waits"

shown='pay\xe2\x80\xaeroll' carried='10.0\xe2\x80\x8b.0.1' made='make\xe2\x81\xa6 all'
shows "$shown" "$carried" "$made" -- ls -o all
shows "$shown" "$carried" "$made" -- show "$name"
shows "$shown" "$carried" "$made" -- why "$name"
shows "$made" -- session ls -o all
shows "$shown" "$carried" -- history "$name" -o all
shows "$carried" -- leader "$name"
shows "$carried" -- observe "$name" --count 1
shows "$shown" -- lock "$name" --try
shows "$shown" -- show "$name$name"
shows "$shown" -- "$name"
shows "$shown" -- rule test user:ann lock "$name"

# The first watch only provides a cursor. Events are repeated until it has started and printed one.
$lockctl watch '' --json --count 1 >"$folder/event" &
watch=$!
has_event() { $lockctl lock "$name/2" -- true && [ -s "$folder/event" ]; }
eventually has_event && wait $watch || fail "no event"
expect_exit 0 "$lockctl" lock "$name/2" -- true
shows "$shown/2" -- watch '' --resume "$(jq -r .resume "$folder/event")" --count 1

# The service status that `systemctl status` would show is escaped too.
python3 -c 'import socket, sys
manager = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
manager.bind(sys.argv[1])
print(manager.recv(9999).decode())' "$folder/manager" >"$folder/status" &
manager=$!
eventually test -S "$folder/manager" || fail "nobody listens"
NOTIFY_SOCKET=$folder/manager $lockctl lock "$name/3" --notify -- true || fail "no lock"
wait $manager
grep -qxF "STATUS=waits for $shown/3" "$folder/status" || fail "the service manager reads $(cat "$folder/status")"

for verb in ls "show $name" "leader $name" "why $name" "history $name"; do
	IFS=' ' read -r word operand <<<"$verb"
	$lockctl "$word" ${operand:+"$operand"} --json | jq -e --arg name "$name" --arg value "$value" '[.. | strings] | index($name) and index($value)' >/dev/null ||
		fail "$verb --json has another text"
done
echo ok

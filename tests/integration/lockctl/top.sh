#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Checks `lockctl top` in tmux: the display, the keys, different terminal sizes and types, and the loss of the leader.
. "$(dirname "$0")/../harness/test.bash"
command -v tmux >/dev/null || { echo "skipped: tmux is missing"; exit 77; }
export LC_ALL=C.UTF-8 # for tmux, for grep and for the escapes in this script
cluster_begin "$1" 3
# Only `lockctl top` needs ncurses, so lockctl itself must start without it.
! ldd "$lockctl" | grep -E 'ncurses|tinfo' || fail "lockctl itself loads ncurses"
for i in 1 2 3; do node_start $i; done
cluster_wait_leader >/dev/null || fail "no leader"

# The tmux server is private to this test, and is killed when the test ends.
terminals=0
terminal() { tmux -S "$folder/tmux$terminals" -f /dev/null "$@"; }
trap 'terminal kill-server 2>/dev/null; cluster_end' EXIT
screen() { terminal capture-pane -p; }
shows() { screen | grep -qE -- "$1"; }
# shows_without PATTERN ABSENT: both checks use the same capture.
shows_without() { screen >"$folder/screen" && grep -qE -- "$1" "$folder/screen" && ! grep -qE -- "$2" "$folder/screen"; }
has_colours() { terminal capture-pane -p -e | grep -q $'\e\[[0-9;]*3[1-6]m'; }
expect_screen() {
	eventually shows "$1" || fail "no match for '$1' on the screen:
$(screen)"
}
keys() { terminal send-keys "$@"; }
begin() { # begin COLUMNS LINES [VARIABLE=VALUE…]
	local columns=$1 lines=$2
	shift 2
	terminal kill-server 2>/dev/null
	terminals=$((terminals + 1)) # use a new socket, because the old server may still be exiting
	terminal new-session -d -x "$columns" -y "$lines" "stty -a | tail -n +2 >'$folder/before'; env LC_ALL=C.UTF-8 $* $lockctl top; echo ended \$?
		stty -a | tail -n +2 >'$folder/after'; sleep 1000"
}

for name in calm busy 'ünï' $'turned\u202eback'; do
	$lockctl lock "$name" --ttl 5m --label "making $name" >/dev/null &
	eventually "$lockctl" show "$name" || fail "nobody holds $name"
done
for i in 1 2; do $lockctl lock busy --ttl 5m >/dev/null & done
waits() { $lockctl show busy --json | jq -e '.waiting == 2'; }
eventually waits || fail "nobody waits for busy"

begin 80 24
expect_screen 'node [123] leads in term [0-9]+ +4 grants +6 sessions'
shows_all_nodes() { [ "$(screen | grep -cE '^ ● +[123]  (leader|follower) .* 127\.0\.0\.1:[0-9]+ +ok')" = 3 ]; }
eventually shows_all_nodes || fail "the nodes: $(screen)"
shows_busy_first() { screen | grep -A 1 '^ LOCK' | grep -qE "^ busy +$(id -un)@.* [0-9ms.]+ +[━─]+ +[0-9ms.]+ +2$"; }
eventually shows_busy_first || fail "the hottest lock does not come first: $(screen)"
expect_screen '^ ünï '
expect_screen '^ turned\\xe2\\x80\\xaeback ' # the right-to-left override is escaped
eventually has_colours || fail "no colours"

keys s s s
expect_screen 'sort: name'
keys / c a l Enter
expect_screen 'LOCK \(1 of 4\)'
eventually shows_without '^ calm ' '^ busy ' || fail "the search leaves busy: $(screen)"
keys Escape
expect_screen '^ busy '
keys Home Enter
expect_screen '^ busy$'
expect_screen "^   1\. $(id -un) on "
expect_screen '\(making busy\) .*[━─]'
expect_screen 'ago +granted +'
keys Escape
expect_screen '^ LOCK'

# A lease by name has no process.
token=$($lockctl lease acquire named --ttl 5m) || fail "no lease"
keys / n a m e d Enter
expect_screen '^ named .*lease\)'
keys Home Enter
expect_screen 'ago +granted .*, lease, token'
eventually shows_without 'ago +granted .*, lease, token' 'pid 0' || fail "a lease has a pid: $(screen)"
keys Escape
expect_screen '^ LOCK'
keys Escape
expect_exit 0 "$lockctl" lease release named "$token"

# The display adapts when the terminal is resized.
terminal resize-window -x 40 -y 9
expect_screen '^ calm .* 0$'
eventually shows_without '^ LOCK .*QUEUE$' LEASE || fail "a lease has no room: $(screen)"
terminal resize-window -x 10 -y 3
expect_screen 'too small'
terminal resize-window -x 160 -y 50
expect_screen 'LEASE'

leader=$(cluster_wait_leader) || fail "no leader"
node_kill "$leader"
began=$(now_ms)
expect_screen "^ x +$leader  unreachable"
expect_screen "node [^$leader] leads"
echo "the killed leader and its successor are shown after $(($(now_ms) - began)) ms"
expect_screen '^ busy .* [━─]+ +[0-9ms.]+ +2$'
# Without a majority, the display keeps the last data and shows its age.
other=$((leader % 3 + 1))
node_kill $other
expect_screen 'NO LEADER'
expect_screen 'as of [0-9.]+s ago: '
expect_screen '^ busy '
node_start "$leader"
node_start $other
expect_screen 'node [123] leads'
keys q
expect_screen '^ended 0'
eventually test -s "$folder/after" && eventually cmp -s "$folder/before" "$folder/after" ||
	fail "the terminal is left in another state"

begin 80 24 TERM=vt100 LC_ALL=C
expect_screen '^ \* +[123]  leader'
expect_screen '^ \\xc3\\xbcn\\xc3\\xaf '
! has_colours || fail "colours on a terminal without"
keys C-c
expect_screen '^ended 0'
begin 80 24 NO_COLOR=1
expect_screen '^ busy '
! has_colours || fail "colours in spite of NO_COLOR"
begin 80 24 TERM=nothing-like-that
expect_screen "the terminal 'nothing-like-that' is unknown"
expect_screen '^ended 64'
expect_exit 64 "$lockctl" top </dev/null
expect_text "$folder/err" 'must be a terminal'
echo ok

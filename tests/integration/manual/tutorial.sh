#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# tutorial.sh BUILD SOURCE: installs BUILD and follows docs/TUTORIAL.md in bash and zsh. Each block of commands must
# print the text block that follows it, or nothing if there is none.
. "$(dirname "$0")/../harness/doc_commands.bash"
build=$(realpath "$1") source=$(realpath "$2")
doc_isolate "$(realpath "$0")" "$build" "$source"
doc_install "$build"

awk '/^```$/ {file = ""} file {print >file}
	/^```sh$/ {file = "block" ++n; printf "" >("expected" n)} /^```text$/ {file = "expected" n}' "$source/docs/TUTORIAL.md"
blocks=$(grep -c '^```sh$' "$source/docs/TUTORIAL.md")
block_with() { grep -lF -- "$1" block* | sed 's/block//' | sort -n | head -n 1; }
kill_leader=$(block_with '$leader/lock') gateways=$(block_with 'lockd-web --listen')
[ "$blocks" -ge 10 ] && [ "$kill_leader" ] && [ "$gateways" ] || fail "the tutorial lacks a step"
! seq -f block%g "$(block_with 'lockctl lock ')" | xargs grep '() *{' >out ||
	fail "the tutorial defines a function before its first lock"

# The user's PATH has no sbin directory, as on Debian, and no program of procps, as in Debian's container image.
mkdir bin && ln -st bin /usr/bin/* && rm -f bin/{ps,pgrep,pkill,pidwait,kill,free,top,uptime,watch} || fail "no copy of /usr/bin"
user_path=/usr/local/bin:$work/bin
# A missing program would make a loop wait until the timeout.
cat >missing <<-END
	command_not_found_handle() { echo "\$1 is not installed" >>'$work/missing.log'; kill -KILL \$\$; }
END

# Tokens are numbered in the order of their values, so the comparison covers their order and their equality.
# normalize TOKENS FILE: keeps the counts of nodes, masks other numbers, and removes the shell's reports of killed jobs.
normalize() {
	sed -E -f "$1" "$2" | sed -E "/^typed: line [0-9]+: +[0-9]+ Killed /d
		s/\b$(hostname)\b|\blaptop\b/HOST/g; s/\b($(id -un)|me)\b/USER/g
		s/([0-9]) of ([0-9])/\1_of_\2/; s/([0-9]) more/\1_more/
		s/\b[0-9][0-9.]*(ms|s|m[0-9]+s)?\b/N/g; s/ +/ /g"
}
number_tokens() { grep -ohE '\b[0-9]{18,}\b' "$@" | sort -nu | awk '{print "s/" $1 "/TOKEN_" NR "/g"}'; }
number_tokens expected* >expected.sed

expect_no_remains() {
	timeout $patience bash -c 'while pgrep -f "^(lockd[ -]|lockctl |sleep 3600|sh -c )" >/dev/null; do sleep 0.1; done' ||
		fail "the tutorial in $shell leaves processes behind"
	[ ! -e lockd-tutorial ] || fail "the tutorial in $shell leaves its data behind"
}

for shell in bash zsh; do
	rm -f page
	# Users repeat some blocks. The tutorial tells them to kill the leader again.
	for i in 1 $(seq "$gateways") "$gateways" "$kill_leader" $((kill_leader + 1)) $(seq $((gateways + 1)) "$blocks"); do
		echo "exec >'$work/actual$i' 2>&1"
		cat "block$i"
		[ "$i" != "$gateways" ] ||
			echo "curl -fs --retry 60 --retry-delay 1 --retry-all-errors -o ~/page \"\$LOCKD_GATEWAYS/v1/lock?name=tutorial\""
	done >typed
	BASH_ENV=$work/missing PATH=$user_path timeout $((3 * patience)) $shell typed >out 2>&1 </dev/null ||
		fail "the tutorial in $shell ends with $?: $(tail actual*)"
	number_tokens actual* >actual.sed
	for i in $(seq 1 "$blocks"); do
		diff <(normalize expected.sed "expected$i") <(normalize actual.sed "actual$i") >out ||
			fail "block $i in $shell prints: $(cat "actual$i")"
	done
	grep -q '"label": *"D"' page || fail "the gateway does not show the holder"
	expect_no_remains
done

# A user who has started workers twice gives up while one C is paused and another waits. An unrelated process has the
# command line of a worker, and has reused the ID of one.
workers=$(block_with 'worker A') pause=$(block_with 'kill -STOP')
(exec -a 'lockctl lock tutorial' sleep 3600) &
unrelated=$!
{
	cat block1 "block$(block_with 'cat >append')"
	head -n 3 "block$pause"
	echo "lockctl revoke --now tutorial; echo $unrelated worker >>pids"
	cat "block$workers"{,}
	head -n 2 "block$pause"
	echo "until lockctl why tutorial | grep -q '4\\. in the queue'; do sleep 0.1; done"
	cat "block$blocks"
} >typed
shell=bash
BASH_ENV=$work/missing PATH=$user_path timeout $((3 * patience)) bash typed >out 2>&1 </dev/null ||
	fail "the abandoned tutorial ends with $?"
kill $unrelated || fail "the tutorial has stopped an unrelated process"
expect_no_remains
echo ok

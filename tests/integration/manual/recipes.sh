#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# recipes.sh BUILD SOURCE: runs the commands of each page in docs/recipes against a single node, and checks that the
# output is as the page describes.
. "$(dirname "$0")/../harness/doc_commands.bash"
build=$(realpath "$1") source=$(realpath "$2")
doc_isolate "$(realpath "$0")" "$build" "$source"
doc_install "$build"

/usr/local/sbin/lockd 2>lockd.log &
lockctl lock ready --wait $patience -- true || fail "no cluster"
ln -s "$source/examples" examples

# follow PAGE: runs the page's commands in order, and writes their output to ./out.
follow() {
	doc_commands "$source/docs/recipes/$1.md" >"$1.typed"
	[ "$(grep -c . "$1.typed")" -ge 3 ] || fail "$1 shows no commands"
	echo wait >>"$1.typed"
	timeout $patience bash -e -o pipefail "$1.typed" >out 2>&1 </dev/null || fail "a command of $1 ends with $?"
	told=" $1"
}
# says N PATTERN: exactly N lines of the output must match PATTERN.
says() {
	local n
	n=$(grep -cE -- "$2" out)
	[ "$n" -eq "$1" ] || fail "$told: $n times instead of $1: $2"
}

follow nightly
says 1 '^made on '
says 1 ' granted '
says 1 ' woken '
says 4 '^(failed|retried|vacuuming|the table is free)$'

follow active
[ "$(grep -m 2 'host serves$' out | xargs)" = 'first host serves second host serves' ] || fail "active: no failover"
says 1 '^no host serves$'
says 1 '^\{"name":"db/primary","leading":true,.*"10\.0\.0\.1:5432"'
says 1 '^\{"name":"db/primary","leading":false,.*"10\.0\.0\.2:5432"'

follow ci-pipeline
says 2 '^(migrating|deploying) with token [1-9][0-9]*$'
says 0 '^announcing'
says 1 '^exit status 79$'
says 1 '^the lock is free$'

follow workers
says 1 '^convert has 3 of 3 permits taken$'
says 2 'in the queue'
says 5 '^end '
says 1 '^exports has 56 of 60 permits taken$'

follow rolling-restart
says 3 ' is healthy$'
[ "$(sed -n 'n;p' out | grep -c healthy)" -eq 3 ] || fail "two hosts at once"

follow fenced-writer
says 1 '^exit status 79$'
says 1 '^10$'

follow leader-upgrade
says 2 '^leading with token '
[ "$(grep '^leading' out | sort -u | wc -l)" -eq 1 ] || fail "the successor has another token"
says 1 ' granted '

# Users repeat the blocks of this recipe, also in zsh. Debian's users have no sbin directory in PATH.
awk '/^```$/ {code = 0} code {print >("block" n)} /^```sh$/ {code = 1; n++}' "$source/docs/recipes/local-cluster.md"
cat block{1,2,1,2,3,3,4} >local-cluster.typed
for shell in bash zsh; do
	told=" local-cluster in $shell"
	PATH=${PATH//sbin/none} timeout $((2 * patience)) $shell -e local-cluster.typed >out 2>&1 </dev/null ||
		fail "a command of$told ends with $?"
	says 4 '^ok: 3 of 3 voters are up'
	says 4 '^demo '
	[ "$(awk '$1 == "demo" {print $5}' out | uniq -c | grep -c ' 2 ')" -eq 2 ] || fail "$told: the holder has lost its lock"
	[ "$(grep '^ok: ' out | uniq | wc -l)" -ge 3 ] || fail "$told: the leader has not changed twice"
	timeout $patience bash -c 'while pgrep -f "^(lockd[ -]|sleep 600)" >/dev/null; do sleep 0.1; done' ||
		fail "$told leaves processes behind"
	[ ! -e local-cluster ] || fail "$told leaves its data behind"
done

# The recipes that need several hosts and large packages have their tests in tests/services.
for page in "$source"/docs/recipes/*.md; do
	page=$(basename "$page" .md)
	[ "$page" = README ] || [ -e "$page.typed" ] || [ -e "$source/tests/services/${page//-/_}.py" ] ||
		fail "$page.md was not followed"
done
echo ok

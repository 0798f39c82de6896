#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# fencing.sh BUILD SOURCE RESOURCE…: checks that the recipes in examples/fencing protect a balance stored in a file, in
# SQLite, PostgreSQL or Redis. A holder reads the balance and is paused until a second client has the lock. The first
# holder's writes must then be rejected, both after the second has read and after it has written, so that no update is
# lost.
. "$(dirname "$0")/../harness/topology_setup.bash"
setup_begin "$1" 1
export bin folder recipes=$2/examples/fencing
shift 2
export resources=$* lock="bank's"
first='' postgres='' redis=''
finish() {
	[ -z "$first" ] || kill -KILL -- "-$first" 2>/dev/null
	[ -z "$postgres" ] || { kill -QUIT "$postgres" && wait "$postgres"; }
	[ -z "$redis" ] || { kill "$redis" && wait "$redis"; }
	cluster_end
}
trap finish EXIT

# Starts PostgreSQL in the test's directory, without a TCP port.
postgresql_start() {
	local programs as=()
	programs=$(find /usr/lib/postgresql -name initdb -printf '%h\n' 2>/dev/null | sort -V | tail -n 1)
	[ -n "$programs" ] || { echo "PostgreSQL is not installed: apt-get install postgresql"; exit 77; }
	mkdir "$folder/postgresql"
	if [ "$(id -u)" -eq 0 ]; then # PostgreSQL refuses to run as root
		as=(setpriv --reuid postgres --regid postgres --clear-groups)
		chmod 711 "$folder"
		chown postgres: "$folder/postgresql"
	fi
	expect_exit 0 "${as[@]}" "$programs/initdb" -D "$folder/postgresql/data" -U postgres -A trust --no-sync
	"${as[@]}" "$programs/postgres" -D "$folder/postgresql/data" -k "$folder/postgresql" -h '' -F \
		-c dynamic_shared_memory_type=mmap >"$folder/postgresql.log" 2>&1 &
	postgres=$!
	export PGHOST=$folder/postgresql PGPORT=5432 PGUSER=postgres PGDATABASE=postgres
	eventually "$programs/pg_isready" || fail "PostgreSQL does not start: $(cat "$folder/postgresql.log")"
}

redis_start() {
	command -v redis-server >/dev/null || { echo "Redis is not installed: apt-get install redis-server"; exit 77; }
	free_ports 1
	redis-server --bind 127.0.0.1 --port "${ports[-1]}" --dir "$folder" --save '' >"$folder/redis.log" 2>&1 &
	redis=$!
	export REDIS_URL=redis://127.0.0.1:${ports[-1]}
	eventually redis-cli -e -u "$REDIS_URL" SET balance 100 ||
		fail "Redis does not start: $(cat "$folder/redis.log")"
}

# balance RESOURCE [VALUE]: prints the balance, after setting it to VALUE if given. Uses the fencing token that lockctl
# put into the environment.
balance() {
	local sql="${2:+UPDATE account SET balance = $2; }SELECT balance FROM account"
	cd "$folder" || return
	case $1 in
	file) "$bin/examples/fenced" balance.fence sh -c "${2:+echo $2 >balance.next && mv balance.next balance && }cat balance" ;;
	sqlite) "$recipes/sqlite.sh" balance.db "$sql" ;;
	postgresql) "$recipes/postgresql.sh" "$sql" ;;
	redis) if [ $# = 2 ]; then "$recipes/redis.sh" SET balance "$2"; else "$recipes/redis.sh" GET balance; fi ;;
	esac
}
export -f balance

table='CREATE TABLE account (balance integer); INSERT INTO account VALUES (100)'
for resource in $resources; do
	case $resource in
	file) echo 100 >"$folder/balance" ;;
	sqlite) sqlite3 -bail "$folder/balance.db" ".read $recipes/sqlite.sql" "$table" || fail "sqlite3" ;;
	postgresql)
		postgresql_start
		expect_exit 0 psql -X -v ON_ERROR_STOP=1 -f "$recipes/postgresql.sql" -c "$table"
		;;
	redis) redis_start ;;
	*) fail "no such resource: $resource" ;;
	esac
done
node_start 1
cluster_wait_leader >/dev/null || fail "no leader"

# `fenced` refuses to overwrite a file that is not a fence file, and to run a command without a lock.
if [ -e "$folder/balance" ]; then
	expect_exit 1 "$bin/cli/lockctl" lock "$lock" -- "$bin/examples/fenced" "$folder/balance" true
	expect_text "$folder/err" 'balance is not a fence file'
	expect_exit 64 "$bin/examples/fenced" "$folder/balance.fence" rm "$folder/balance"
fi

# The first holder has its own process group, so that SIGSTOP pauses both lockctl and the writer. Each time a file try.N
# appears, it tries to write the balance that it read plus 10.
setsid bash -c '
	"$bin/cli/lockctl" lock "$lock" --ttl 3s | {
		read -r LOCKD_LOCK LOCKD_TOKEN
		export LOCKD_LOCK LOCKD_TOKEN
		for resource in $resources; do balance $resource >"$folder/first.$resource" || exit; done
		touch "$folder/first.has-read"
		for try in 1 2; do
			until [ -e "$folder/try.$try" ]; do sleep 0.02; done
			for resource in $resources; do
				balance $resource $(($(cat "$folder/first.$resource") + 10)) >"$folder/out.$resource.$try" 2>&1
				echo "exit $?" >>"$folder/out.$resource.$try"
			done
			touch "$folder/tried.$try"
		done
	}' 2>"$folder/first.err" &
first=$!
eventually test -e "$folder/first.has-read" || fail "the first holder: $(cat "$folder/first.err")"
kill -STOP -- "-$first"

# The second holder resumes the first after reading the balance, and makes it try again after writing.
expect_exit 0 "$bin/cli/lockctl" lock "$lock" --wait $patience -- bash -c '
	first_tries() {
		touch "$folder/try.$1"
		until [ -e "$folder/tried.$1" ]; do sleep 0.02; done
	}
	set -e
	for resource in $resources; do balance $resource >"$folder/second.$resource"; done
	kill -CONT -- "-$0"
	first_tries 1
	for resource in $resources; do balance $resource $(($(cat "$folder/second.$resource") + 50)); done
	first_tries 2' "$first"

for resource in $resources; do
	for try in 1 2; do
		expect_text "$folder/out.$resource.$try" 'refused: a greater token'
		! grep -x 'exit 0' "$folder/out.$resource.$try" || fail "$resource: exit 0 after a refusal"
	done
	expect_exit 0 "$bin/cli/lockctl" lock "$lock" -- bash -c 'balance $0' "$resource"
	[ "$(cat "$folder/out")" = 150 ] || fail "$resource: the balance is $(cat "$folder/out") instead of 100 + 50"

	# These tokens are the same double, and the first is the greatest as text.
	for token in 999999999999999999 1000000000000000001; do
		expect_exit 0 env LOCKD_LOCK="$lock" LOCKD_TOKEN=$token bash -c 'balance $0' "$resource"
	done
	for token in 999999999999999999 1000000000000000000; do
		! (LOCKD_LOCK=$lock LOCKD_TOKEN=$token balance "$resource" 0 2>/dev/null) ||
			fail "$resource admits $token"
	done
done
[ -z "$redis" ] || expect_exit 1 env LOCKD_LOCK=other LOCKD_TOKEN=2.7e+17 "$recipes/redis.sh" SET balance 0
echo "refused twice, nothing lost: $resources"
setup_verify

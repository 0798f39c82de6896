# SPDX-License-Identifier: Apache-2.0
# Sourced by the tests of examples/election. The caller sets $examples to the examples directory.
# shellcheck disable=SC2154 # The caller and cluster_begin set the variables.
. "$(dirname "${BASH_SOURCE[0]}")/web.bash"
PATH=$PATH:/usr/sbin
declare -A gateway_pid gateway_port candidate_pid
# The examples learn of a recall only from a renewal, so a longer TTL would slow the tests down.
export LOCKD_TTL_MS=30000

require() {
	local program
	for program; do command -v "$program" >/dev/null || { echo "skipped: $program is not installed"; exit 77; }; done
}

# election_begin BUILD NODES [secured]: starts a cluster and the gateways 1 and 2, and changes to the temporary directory.
# The gateways of a secured cluster also serve plain HTTP, as the examples for load balancers expect.
election_begin() {
	local i
	cluster_begin "$(realpath "$1")" "$2"
	lockctl=$bin/cli/lockctl
	cd "$folder" || exit 1
	export LOCKD_BEARER_TOKEN=0123456789abcdef
	if [ -n "${3:-}" ]; then
		secured_start
		gateway_users=$ca_directory/hosts/127.0.0.1/web/users
		LOCKD_BEARER_TOKEN=$(<"$ca_directory/users/app/token")
	else
		for ((i = 1; i <= $2; i++)); do node_start $i || fail "node $i does not start"; done
		(umask 077 && echo "visitor = service $LOCKD_BEARER_TOKEN" >users)
	fi
	eventually "$lockctl" lock first -- true || fail "the cluster does not serve"
	for i in 1 2; do
		free_ports 1
		gateway_port[$i]=${ports[-1]}
		gateway_start $i
	done
	export LOCKD_GATEWAYS=http://127.0.0.1:${gateway_port[1]},http://127.0.0.1:${gateway_port[2]}
}

is_listening() { ! port_is_free "$1"; }

gateway_start() {
	"$bin/web/lockd-web" --listen "127.0.0.1:${gateway_port[$1]}" --visitors "${gateway_users:-users}" 2>>"gateway$1.log" &
	# shellcheck disable=SC2034 # The caller reads it.
	gateway_pid[$1]=$!
	eventually is_listening "${gateway_port[$1]}" || fail "gateway $1 does not listen: $(cat "gateway$1.log")"
}

# verify_first_run START COMMAND...: runs START, the command with which a package's README opens a shell, and types an
# example into it that must print a token.
verify_first_run() {
	[[ $1 = 'lockctl dev -- '* ]] || fail "the README does not begin with lockctl dev"
	PATH=$bin/cli:$PATH expect_exit 0 env -u LOCKD_GATEWAYS timeout "$patience" bash -c \
		"$(printf 'echo %q | %s' "$(printf '%q ' "${@:2}")" "$1")"
	expect_text "$folder/out" ' [1-9][0-9]*$'
}

# with_gateways FILE: prints a configuration file of examples/election with the addresses of the test's gateways.
with_gateways() {
	sed "s/10.0.0.1:7680/127.0.0.1:${gateway_port[1]}/; s/10.0.0.2:7680/127.0.0.1:${gateway_port[2]}/" \
		"$examples/election/$1"
}

# Starts nginx with the example's configuration, and sets $nginx_url.
nginx_start() {
	free_ports 1
	with_gateways nginx.conf | sed "s/listen 8080/listen 127.0.0.1:${ports[-1]}/" >site.conf
	cat >nginx.conf <<-end
		daemon off;
		master_process off;
		pid nginx.pid;
		events {}
		http {
			$(printf '%s_temp_path temporary;\n' client_body proxy fastcgi scgi uwsgi)
			log_format short '\$uri \$status';
			access_log access.log short;
			include site.conf;
		}
	end
	nginx -p "$folder" -c nginx.conf -e nginx.log &
	eventually is_listening "${ports[-1]}" || fail "nginx does not listen: $(cat nginx.log)"
	# shellcheck disable=SC2034 # The caller reads it.
	nginx_url=http://127.0.0.1:${ports[-1]}
}

# build_programs BUILD LANGUAGE...: compiles the Go and Java programs, unless a CTest fixture has done so.
build_programs() {
	local language
	for language in "${@:2}"; do
		[ "$language" = node ] ||
			"$(dirname "${BASH_SOURCE[0]}")/../sdk/build_programs.sh" "$1" "$language" || exit
	done
}

# run_example LANGUAGE ARGUMENT...: replaces the shell with an example. Go and Java need build_programs.
run_example() {
	case $1 in
	node) exec node "$examples/election/election.js" "${@:2}" ;;
	go) exec "$bin/tests/sdk/go/election" "${@:2}" ;;
	java) exec java -XX:TieredStopAtLevel=1 -XX:-UsePerfData -cp "$bin/tests/sdk/java" Election "${@:2}" ;;
	lockctl) exec "$lockctl" campaign "$2" "$3" --ttl 10m -- "${@:4}" ;;
	esac
}

# candidate_start LANGUAGE ELECTION VALUE SCRIPT: the candidate runs SCRIPT while it leads, and logs to VALUE.log.
candidate_start() {
	run_example "$1" "$2" "$3" sh -c "$4" 2>"$3.log" &
	candidate_pid[$3]=$!
}

# Stops the candidates together with their commands, and then the rest.
candidates_end() {
	local pid
	for pid in "${candidate_pid[@]}"; do
		kill -STOP "$pid" 2>/dev/null && pkill -KILL -P "$pid"
	done
	cluster_end
}

show() { "$lockctl" show "$1" --json | jq -r "$2"; }
is_leader() { [ "$(show "$1" .value)" = "$2" ]; }
has_waiters() { [ "$(show "$1" .waiting)" = "$2" ]; }
await_leader() { eventually is_leader "$1" "$2" || fail "$2 does not lead $1: $(tail -n 5 ./*.log)"; }
await_waiters() { eventually has_waiters "$1" "$2" || fail "$1 does not have $2 waiters: $(tail -n 5 ./*.log)"; }

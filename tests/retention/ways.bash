# SPDX-License-Identifier: Apache-2.0
# Sourced by matrix.sh: the ways of holding a lock.
#
# A program in holders/ reads lines of the form `NAME ENDPOINTS [OPTION…]`. For each, a new client acquires
# the lock NAME, prints `held NAME`, and prints `stopped NAME` when it is told to stop. An empty line ends all holders.
#
# Each disturbance gets new holders, because an outage synchronizes the renewals of those that survive it.
# shellcheck disable=SC2034,SC2154 # The variables are shared with matrix.sh.

start_ways() {
	local language
	lockctl_ways lockctl
	recipe_ways postgresql postgresql.md 'lockctl campaign db/primary'
	recipe_ways hot-standby hot-standby.md 'lockctl campaign redis/primary'
	recipe_ways virtual-ip virtual-ip.md '-- virtual-ip '
	recipe_ways keepalived virtual-ip.md '--listen '
	if has_tunnels; then
		way tunnel-urls lockctl 9 $((10000 / 6)) https://10.0.0.4:7680,https://10.0.0.5:7680
		way tunnel-haproxy lockctl 8 $((10000 / 6)) https://10.0.0.6:8080
		way tunnel-nginx lockctl 8 $((10000 / 6)) https://10.0.0.6:8081
	fi
	way python-native python 9 $((10000 / 6)) "$LOCKD_ENDPOINTS"
	for language in go java node python; do
		way $language-urls $language 9 2000 https://10.0.0.4:7680,https://10.0.0.5:7680
		way $language-haproxy $language 8 2000 https://10.0.0.6:8080
		way $language-nginx $language 8 2000 https://10.0.0.6:8081
	done
	way redis redis 9 $((length_s * 1000 / 5)) 10.0.0.4,10.0.0.5 "$length_s"
}

# lockctl_ways NAME [OPTION…]: lockctl with these options, directly and behind HAProxy.
lockctl_ways() {
	local ttl_s=10
	[[ ! $* =~ --ttl\ ([0-9]+)s ]] || ttl_s=${BASH_REMATCH[1]}
	way "$1" lockctl 9 $((ttl_s * 1000 / 6)) "$LOCKD_ENDPOINTS" "${@:2}"
	way "$1-haproxy" lockctl 8 $((ttl_s * 1000 / 6)) 10.0.0.6 "${@:2}"
}

# recipe_ways NAME PAGE TEXT: lockctl with the TTL and the margins of the recipe's code block that contains TEXT.
recipe_ways() {
	local block
	block=$(code_block "recipes/$2" "$3") || fail "no code block of $2 contains '$3'"
	# shellcheck disable=SC2046 # The options are split into words.
	lockctl_ways "$1" $(grep -oE -- '--(ttl|kill-after|cleanup-margin)[ =]\w+|--cleanup[ =]' <<<"$block" |
		sed 's/=/ /; s/--cleanup $/&true/')
}

# way NAME PROGRAM MACHINE RENEWAL_INTERVAL_MS ENDPOINTS [OPTION…]: spreads the holders evenly over the interval.
way() {
	local i
	[[ $1 =~ $way_pattern ]] || return 0
	ways+=("$1")
	[ -n "${inputs[$2$3]:-}" ] || start_program "$2" "$3"
	for ((i = 0; i < holders; i++)); do
		echo "$round/$1/$i ${*:5}"
		sleep "$(($4 / holders))e-3"
	done >&"${inputs[$2$3]}" &
	sleep 0.15 # A burst of handshakes would overload a small machine.
	[ "$round" -gt 0 ] || eventually grep -q "^held 0/$1/" events || fail "the way $1 does not get a lock"
}

declare -A inputs
programs=() ways=() round=0

# start_program PROGRAM MACHINE
start_program() {
	local command input
	case $1 in
	lockctl) command=("$here/holders/lockctl.sh" "$clients/bin/lockctl") ;;
	python)
		command=(env "PYTHONPATH=$packages/sdk/python" "LD_LIBRARY_PATH=$clients/lib" "${python[@]}"
			"$here/holders/package.py")
		;;
	redis)
		"${python[@]}" -c 'import redis' || { echo "skipped: redis-py is not installed"; exit 77; }
		command=("${python[@]}" "$here/holders/redis_lock.py")
		;;
	node) require node && command=(node "$here/holders/package.js" "$packages/sdk/node") ;;
	go) build_go && command=(go/holders) ;;
	java) build_java && command=(java "${jvm_options[@]}" -cp java Holders) ;;
	esac
	mkfifo "$1$2.input"
	exec {input}<>"$1$2.input"
	inputs[$1$2]=$input
	# The servers have priority, because holders that retry would otherwise prolong an overload.
	nice -n 5 nsenter --target "${site_pid[$2]}" --net "${command[@]}" <&"$input" >>events 2>"$1$2.log" &
	programs+=($!)
}

build_go() {
	[ ! -d go ] || return 0
	require go
	cp -R "$here/holders/go" go
	expect_exit 0 env -C go go mod edit -replace "lockd=$packages/sdk/go"
	expect_exit 0 env -C go CGO_ENABLED=0 GOWORK=off GOPROXY=off go build -buildvcs=false -o holders
}

jvm_options=(-XX:TieredStopAtLevel=1 -XX:+UseSerialGC -XX:-UsePerfData)
build_java() {
	[ ! -d java ] || return 0
	require javac
	expect_exit 0 javac "${jvm_options[@]/#/-J}" -encoding UTF-8 -d java "$here/holders/Holders.java" \
		"$packages"/sdk/java/src/main/java/lockd/*.java
}

# reported held|stopped: prints the locks of this round for which a holder has reported the event.
reported() { sed -n "s|^$1 \($round/\)|\1|p" events | sort -u; }

all_hold() { [ "$(reported held | wc -l)" -eq $((holders * ${#ways[@]})) ]; }

# lost_locks: prints the locks whose holders were told to stop, or that the cluster does not list.
lost_locks() {
	reported stopped
	jq -r '.locks[].name | ltrimstr("redis/0/")' out | sort | comm -13 - <(reported held)
}

# Sets `stopped` to a WAY:COUNT for each way that has lost a lock.
find_stopped() {
	local program
	for program in "${programs[@]}"; do kill -0 "$program" || fail "a program in holders/ has ended"; done
	expect_exit 0 "$lockctl" --timeout "$patience" ls --json
	mapfile -t stopped < <(lost_locks | sort -u | cut -d / -f 2 | uniq -c | awk '{print $2 ":" $1}')
}

# Compiles and starts the programs. A first lock costs much CPU time, so the ways acquire theirs one after another.
holders_warm_up() {
	holders=1 length_s=10 start_ways
	[ ${#ways[@]} -gt 0 ] || fail "no way matches '$way_pattern'"
	holders_end
}

# The many new connections can overload a busy machine, so the holders get three attempts to start.
holders_start() {
	local attempt
	for attempt in 1 2 3; do
		round=$((round + 1)) ways=()
		start_ways
		wait $!
		within 20 all_hold && sleep 1 && find_stopped && [ ${#stopped[@]} -eq 0 ] && return
		holders_end
		echo "attempt $attempt: $(reported held | wc -l) of $((holders * ${#ways[@]})) holders have started," \
			"and these ways have stopped: ${stopped[*]:-none}" >&2
		sleep 5
	done
	fail "not all holders hold their locks before the disturbance"
}

holders_end() {
	local input
	find_stopped
	for input in "${inputs[@]}"; do echo >&"$input"; done
}

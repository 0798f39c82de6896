# SPDX-License-Identifier: Apache-2.0
# Sourced by go.sh and node.sh.
# shellcheck disable=SC2154 # election_begin sets the variables.
. "$(dirname "${BASH_SOURCE[0]}")/../web/election_examples.bash"

# package_begin BUILD SOURCE LANGUAGE: starts a node and two gateways, copies the package to ../lockd/sdk/LANGUAGE, and
# changes to an empty project. A third gateway, $TEST_HTTPS_GATEWAY, accepts the client certificate user.crt.
package_begin() {
	election_begin "$1" 1
	echo "peer = 1 127.0.0.1:${peer_port[1]} 127.0.0.1:${client_port[1]}" >lockd.conf
	expect_exit 0 "$lockctl" cert nodes lockd.conf --dir certs
	expect_exit 0 "$lockctl" cert user certified --dir certs
	cp certs/ca.crt certs/nodes/1/node.{crt,key} certs/users/certified/user.{crt,key} .
	node_kill 1 TERM
	node_start 1 --tls accept --tls-ca "$folder/ca.crt" --tls-cert "$folder/node.crt" --tls-key "$folder/node.key" ||
		fail "the node does not start with TLS"
	(umask 077 && echo "visitor = certified fedcba9876543210 user.crt user.key" >certified)
	web_start --https-cert node.crt --https-key node.key --https-ca ca.crt --tls-ca ca.crt --visitors certified
	export TEST_HTTPS_GATEWAY=$url TEST_CERTIFICATES=$folder TEST_LOCKCTL=$lockctl
	export TEST_TOKEN_FILES=$2/tests/conformance/token_files.txt
	export TEST_PLAINTEXT_URLS=$2/tests/conformance/plaintext_urls.txt

	mkdir -p lockd/sdk project
	cp -R "$2/sdk/$3" lockd/sdk/
	readme=$folder/lockd/sdk/$3/README.md
	cd project || exit 1
}

# readme_block LANGUAGE NUMBER: prints a code block of the README.
readme_block() {
	awk -v fence="\`\`\`$1" -v number="$2" '$0 == "```" {on = 0} on {print} $0 == fence {on = ++seen == number}' "$readme" |
		grep '' || fail "the README has no $1 block $2"
}

# expect_blocks NUMBER: fails if the README has more or fewer code blocks than the test runs.
expect_blocks() {
	[ "$(grep -c '^```.' "$readme")" = "$1" ] || fail "the README has an example that this test does not run"
}

# publish_repository DIRECTORY: commits the directory, and makes git find it at https://git.example.com/lockd.git. Git can
# then reach nothing but local files.
publish_repository() {
	export GIT_CONFIG_GLOBAL=$folder/gitconfig GIT_CONFIG_NOSYSTEM=1
	printf '%s\n' '[user]' 'name = test' 'email = test@example.com' '[protocol]' 'allow = never' '[protocol "file"]' \
		'allow = always' "[url \"file://$1\"]" 'insteadOf = https://git.example.com/lockd.git' \
		'insteadOf = https://git.example.com/lockd' >"$GIT_CONFIG_GLOBAL"
	expect_exit 0 sh -ec 'cd "$0"; git init -b main; git add .; git commit -m package' "$1"
}

# verify_lock_example COMMAND...
verify_lock_example() {
	expect_exit 0 timeout "$patience" "$@"
	expect_text "$folder/out" '^working with token [1-9][0-9]*$'
	expect_exit 0 "$lockctl" lock jobs/report --try -- true
	LOCKD_BEARER_TOKEN=wrong expect_exit 1 timeout "$patience" "$@"
	expect_text "$folder/err" 'unknown bearer token'
}

has_terms() { [ "$(grep '^leading' terms | uniq | wc -l)" -ge "$1" ]; }

# verify_lead_example COMMAND...: two copies take turns, $FAILOVERS times.
verify_lead_example() {
	local pids=() pid term
	for _ in 1 2; do
		"$@" >>terms 2>>lead.log &
		pids+=($!)
	done
	for ((term = 1; term <= ${FAILOVERS:-3}; term++)); do
		eventually has_terms $term || fail "term $term does not begin: $(cat terms lead.log)"
		await_waiters service/api 1
		expect_exit 0 "$lockctl" recall service/api
	done
	eventually has_terms $term || fail "term $term does not begin: $(cat terms lead.log)"
	await_leader service/api 10.0.0.1:80
	kill "${pids[@]}"
	for pid in "${pids[@]}"; do wait "$pid" || fail "status $? after SIGTERM: $(cat lead.log)"; done
	expect_exit 0 "$lockctl" lock service/api --try -- true
	sed -n 's/^leading with token //p' terms | sort -nc || fail "two terms overlap: $(cat terms)"
}

# scheduled_example LANGUAGE: prints the README's scheduled job, with a schedule of every second.
scheduled_example() { readme_block "$1" 3 | sed 's/0 0 3 \* \* \*/* * * * * */'; }

# verify_scheduled_example COMMAND...: two copies run the job once between them.
verify_scheduled_example() {
	local pids=() host
	for host in 1 2; do
		"$@" >host$host 2>>hosts.log &
		pids+=($!)
	done
	for host in 1 2; do
		eventually grep -qx skipped host$host || fail "host $host skips nothing: $(cat host$host hosts.log)"
	done
	eventually grep -q '^working with token [1-9]' host1 host2 || fail "the job does not run: $(cat hosts.log)"
	has_cooldown() { "$lockctl" why jobs/nightly | grep -q cooldown; }
	eventually has_cooldown || fail "the lock has no cooldown"
	kill "${pids[@]}"
	wait "${pids[@]}"
	[ "$(cat host1 host2 | grep -c ^working)" = 1 ] || fail "the job has run again: $(cat host1 host2)"
}

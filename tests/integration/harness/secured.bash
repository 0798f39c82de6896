# SPDX-License-Identifier: Apache-2.0
# Sourced by test.bash. Runs the cluster that docs/SETUP.md creates, from the files of `lockctl setup`: mutual TLS,
# access rules, and a gateway user with its own principal. Only the addresses differ. Clients connect as user:app, which
# may see and lock, unless they run under as_admin. The target lockctl-cert must be built.
# shellcheck disable=SC2154 # cluster_begin sets the variables.

secured_rule_options=(--recursive) # for the administrators' rules

# secured_start [FLAG…]: starts all nodes. A test that starts them itself calls the next two functions instead.
# shellcheck disable=SC2120 # The flags are optional.
secured_start() {
	local id secured_hosts=()
	for ((id = 1; id <= nodes; id++)); do secured_hosts+=("127.0.0.$id"); done
	secured_write_files "${secured_hosts[@]}"
	for ((id = 1; id <= nodes; id++)); do node_start "$id" "$@" || fail "node $id does not start"; done
	secured_set_rules env
	[ -z "${mover_pid:-}" ] || setup_start_mover env "XDG_CONFIG_HOME=$folder/admin"
}

# secured_write_files HOST…: writes the files for one node on each host.
secured_write_files() {
	local id user
	ca_directory=$folder/lockd-certs
	expect_exit 0 "$lockctl" setup hosts "$@" --also 127.0.0.1 --dir "$ca_directory"
	expect_exit 0 "$lockctl" setup user app --dir "$ca_directory"
	for ((id = 1; id <= $#; id++)); do
		node_config[id]=$ca_directory/hosts/${!id}/node/lockd.conf
		echo 'tls-key = node.key' >>"${node_config[id]}" # In production, lockd.service provides the key.
	done
	for user in admin app; do mkdir "$folder/$user" && ln -s "$ca_directory/users/$user" "$folder/$user/lockd"; done
	export XDG_CONFIG_HOME=$folder/app
}

# secured_set_rules COMMAND…: sets the rules, and checks that they and TLS are in force. lockctl runs under COMMAND.
secured_set_rules() {
	local secured_lockctl=("$@" "$lockctl" --timeout "$patience")
	expect_exit 0 as_admin "${secured_lockctl[@]}" rule set user:admin all "${secured_rule_options[@]}"
	expect_exit 0 as_admin "${secured_lockctl[@]}" rule set 'host:*' see,lock,admin "${secured_rule_options[@]}"
	expect_exit 0 as_admin "${secured_lockctl[@]}" rule set user:app see,lock
	expect_exit 77 "${secured_lockctl[@]}" rule set user:app all
	expect_text "$folder/err" user:app
	eventually secured_requires_tls "$@" || fail "the nodes accept a client without TLS"
}

secured_requires_tls() { XDG_CONFIG_HOME=$folder/anonymous "$@" "$lockctl" --timeout 200ms ls 2>&1 | grep 'requires TLS'; }

as_admin() { XDG_CONFIG_HOME=$folder/admin "$@"; }

# Calls web_start of web.bash with the first host's options, and exports the settings of user:app for its clients.
secured_web_start() {
	local web_files=$ca_directory/hosts/127.0.0.1/web web_options
	# shellcheck disable=SC1091,SC2153 # The generated file sets OPTIONS.
	read -ra web_options < <(. "$web_files/options" && echo "${OPTIONS#'--listen *:7680'}")
	web_start "${web_options[@]/#\/etc\/lockd\/web/$web_files}"
	LOCKD_BEARER_TOKEN=$(<"$ca_directory/users/app/token")
	export LOCKD_BEARER_TOKEN GATEWAY_CA_FILE=$ca_directory/ca.crt
}

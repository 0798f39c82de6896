# SPDX-License-Identifier: Apache-2.0
# Sourced by the tests of installation methods, which take a lock first without TLS and then with it.
# shellcheck source=tests/integration/harness/test.bash
. "$(dirname "${BASH_SOURCE[0]}")/test.bash"

# Restarts node 1 so that it requires TLS, and gives later clients a certificate through the environment.
require_tls() {
	local certs=$folder/certs
	echo "peer = 1 127.0.0.1:${peer_port[1]} 127.0.0.1:${client_port[1]}" >"$folder/lockd.conf"
	expect_exit 0 "$bin/cli/lockctl" cert nodes "$folder/lockd.conf" --dir "$certs"
	expect_exit 0 "$bin/cli/lockctl" cert user ann --dir "$certs"
	node_kill 1 TERM
	node_start 1 --tls require --tls-ca "$certs/ca.crt" --tls-cert "$certs/nodes/1/node.crt" \
		--tls-key "$certs/nodes/1/node.key"
	export LOCKD_TLS_CA=$certs/ca.crt LOCKD_TLS_CERT=$certs/users/ann/user.crt LOCKD_TLS_KEY=$certs/users/ann/user.key
	cluster_wait_leader >/dev/null || fail "no leader with TLS"
}

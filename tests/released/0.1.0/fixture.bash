# SPDX-License-Identifier: Apache-2.0
# Sourced by the scripts for the data of 0.1.0. Its archive has a layout of its own:
#
#   old                       the programs, as in the other archives
#   log  checkpoint  three    data directories (see make_fixture.sh)
#   backup                    the output of `lockctl backup`
. "$(dirname "${BASH_SOURCE[0]}")/../release.bash"
use_release 0.1.0

# facts LOCKCTL: prints the state that must survive an upgrade: locks with holders and queues, sessions and members.
facts() {
	local lockctl=$1 name
	local session='{id, owner, host, pid, "label": .label, ttl_ms, held, waiting}'
	for name in $($lockctl ls --json | jq -r '.locks[].name'); do
		$lockctl show "$name" --json |
			jq "{name, value, token, granted_revision, holder: (.holder | $session), waiters: [.waiters[] | $session]}"
	done
	$lockctl session ls --json | jq ".sessions[] | $session"
	$lockctl cluster members --json | jq '.members[] | {node, priority, store, votes: (.role != "learner")}'
	$lockctl status --json | jq '[.nodes[] | select(.status == "OK") | {epoch, incarnation}] | unique[]'
}

# The nodes of the fixture `three` have these ports stored as their addresses. Tests that need the ports take turns,
# using the port claims of scripts/cluster.bash, which itself allocates only higher ports.
fixed_ports=(19611 19612 19613 19614 19615 19616)
take_fixed_ports() {
	local port i
	take_all() {
		claims_begin || return
		for port in "${fixed_ports[@]}"; do
			! port_is_claimed "$port" || { claims_end; return 1; }
		done
		for port in "${fixed_ports[@]}"; do echo $$ >"$claims/$port"; done
		claims_end
	}
	within 100 take_all || skip "another test keeps the ports ${fixed_ports[*]}"
	ports+=("${fixed_ports[@]}")
	for port in "${fixed_ports[@]}"; do port_is_free "$port" || skip "something else listens on port $port"; done
	for i in 1 2 3; do
		client_port[i]=${fixed_ports[2 * i - 2]} peer_port[i]=${fixed_ports[2 * i - 1]}
	done
	endpoints_are 1 2 3
}

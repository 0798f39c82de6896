#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# setup_model.sh BUILD files|hosts FROM..TO: compares random `lockctl setup` and `lockctl cert` commands with a model of
# the manual. `files` checks only the CA directory. `hosts` also installs the files on three hosts that boot systemd,
# and checks which certificates their nodes admit. SEEDS=FROM..TO overrides the seeds.
# shellcheck source=tests/integration/harness/systemd_hosts.bash
. "$(dirname "$0")/../harness/systemd_hosts.bash"
build=$(realpath "$1") mode=$2 seeds=${SEEDS:-$3}
driver=(python3 -B "$(dirname "$0")/random_commands.py" "$build")

run_files() {
	work=$(mktemp -d)
	trap 'rm -rf "$work"' EXIT
	"${driver[@]}" "$work" "$1"
}

run_hosts() {
	local i pids=()
	SEEDS=$1..$1 hosts_begin "$build" hosts "$1..$1"
	ip address add 10.0.0.254/24 dev hub || exit 1
	for i in 1 2 3; do
		host_create $i
		printf '%s\n' '127.0.0.1 localhost' '10.0.0.1 n1' '10.0.0.2 n2' '10.0.0.3 n3' >"$work/$i/root/etc/hosts"
		host_boot $i
	done
	for i in 1 2 3; do
		host_await $i
		pids+=("$(pgrep -P "${nspawn[i]}" | tail -n 1)")
	done
	"${driver[@]}" "$work/shared" "$1" "${pids[@]}" && return
	for i in 1 2 3; do here $i journalctl --no-pager -n 8 -u 'lockd*' >&2; done
	return 1
}

[[ $mode =~ ^(files|hosts)$ && $seeds =~ ^[0-9]+\.\.[0-9]+$ ]] && [ "${seeds%..*}" -le "${seeds#*..}" ] ||
	fail "usage: setup_model.sh BUILD files|hosts FROM..TO"
for seed in $(seq "${seeds%..*}" "${seeds#*..}"); do ("run_$mode" "$seed") || exit; done

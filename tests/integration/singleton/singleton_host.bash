# SPDX-License-Identifier: Apache-2.0
# Sourced by the tests of singletons that use one booted host. A `lockctl lock` stands in for the other hosts.
# shellcheck source=tests/integration/harness/systemd_hosts.bash
. "$(dirname "${BASH_SOURCE[0]}")/../harness/systemd_hosts.bash"

# create_host BUILD
create_host() {
	hosts_begin "$(realpath "$1")"
	host_create 1
	root=$work/1/root shared=$work/shared
	units=$root/etc/systemd/system
}
there() { here 1 "$@"; }
start_host() {
	host_boot 1
	host_await 1
	there systemctl start lockd || fail "lockd.service does not start"
	eventually there lockctl lock ready --shared -- true || fail "the cluster does not start"
}

# unit NAME LINE...: writes a unit file or a drop-in.
unit() { mkdir -p "$(dirname "$units/$1")" && printf '%s\n' "${@:2}" >"$units/$1"; }
append() { there tee -a "$1" >/dev/null; }
# singleton SERVICE OPTION...
singleton() {
	mkdir -p "$units/$1.service.d"
	there env "LOCKD_ARGUMENT_WARNINGS=${LOCKD_ARGUMENT_WARNINGS:-}" lockctl singleton "$@" \
		>"$shared/$1.conf" 2>"$shared/$1.warnings" || fail "$(cat "$shared/$1.warnings")"
	cp "$shared/$1.conf" "$units/$1.service.d/lockd.conf"
}
value() { there systemctl show --value --property="$2" "$1"; }
is() { [ "$(value "$1" "$2")" = "$3" ]; }
waiters_are() { there lockctl show "services/$1" --json | jq -e ".waiting == $2"; }
lines_are() { [ "$(wc -l <"$shared/$1")" = "$2" ]; }
is_free() { there lockctl lock "services/$1" --wait 10s -- true; }
# rival SERVICE COMMAND...: another host queues for the lock. When it is granted, the command runs, and the host keeps
# the lock until `rival_leaves`, which fails if the command did.
rival() {
	rm -f "$shared/$1".{held,leave}
	there lockctl lock "services/$1" -- sh -c \
		'"$@"; status=$?; touch "$0.held"; until [ -e "$0.leave" ]; do sleep 0.1; done; exit $status' \
		"/shared/$1" "${@:2}" &
	rival_pid=$!
}
rival_holds() { eventually test -e "$shared/$1.held" || fail "$1: the lock does not pass to the other host"; }
rival_leaves() { touch "$shared/$1.leave" && wait "$rival_pid"; }

report() {
	there journalctl --no-pager -o short-precise -n "${JOURNAL_LINES:-150}" >&2
	exit 1
}
# run_checks NAME...: calls each prepare_NAME, and then all check_NAME at the same time.
run_checks() {
	local check pid pids=() failed=0
	for check; do "prepare_$check" || fail "cannot prepare the check '$check'"; done
	there systemctl daemon-reload
	for check; do
		"check_$check" &
		pids+=($!)
	done
	for pid in "${pids[@]}"; do wait "$pid" || failed=1; done
	[ $failed = 0 ] || report
}

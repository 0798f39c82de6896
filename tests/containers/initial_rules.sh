#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# initial_rules.sh BUILD SOURCE: runs the chart's script for initialRules with real nodes that have two groups.
# shellcheck source=tests/integration/harness/test.bash
. "$(dirname "$0")/../integration/harness/test.bash"
cluster_begin "$(realpath "$1")" 3
script=$2/containers/chart/files/initial-rules.sh self=user:$(id -un 2>/dev/null) children=()
trap 'kill "${children[@]}" 2>/dev/null; cluster_end' EXIT
secured_write_files 127.0.0.{1,2,3}
export PATH=$bin/lockd:$bin/cli:$PATH

# restart_with RULE...: restarts node 1 under the script, and waits until that has finished.
restart_with() {
	node_kill 1 TERM
	# shellcheck disable=SC2016,SC2034 # node_start runs this.
	node_under=(env "INITIAL_RULES=$(printf '%s\n' "$@")" "LOCKD_ENDPOINTS=$folder/socket"
		"XDG_CONFIG_HOME=$folder/none" bash -c 'exec bash "$0" "${@:2}"' "$script")
	node_start 1 --listen-local "$folder/socket" || fail "node 1 does not start"
	children+=("$(pgrep -P "${node_pid[1]}")")
	eventually pgrep -P "${node_pid[1]}" -x sleep || fail "the script does not finish"
}
rules_are() {
	expect_exit 0 as_admin lockctl rule ls --json --timeout "$patience"
	diff <(jq -r '.rules[] | .principal + (.prefix // "")' "$folder/out" | sort -u) <(printf '%s\n' "$@" | sort -u) ||
		fail "the rules differ"
}

echo "nobody else can change a cluster without rules"
for i in 1 2 3; do node_start $i --groups 2 --first-admin "$self" || fail "node $i does not start"; done
eventually lockctl health || fail "the cluster does not start"
waits() { ! lockctl --timeout 500ms "$@" 2>"$folder/err" && grep 'rules are unfinished' "$folder/err"; }
for command in 'rule set user:app all' "backup $folder/backup" 'cluster demote 3' 'lock a --wait 500ms -- true'; do
	# shellcheck disable=SC2086 # The command has several words.
	eventually waits $command || fail "$command: $(<"$folder/err")"
done

echo "after a faulty rule, clients keep waiting"
lockctl lock a --timeout 10m -- true &
early=$!
children+=("$early")
restart_with 'user:typo see --max-hold soon' 'user:app see,lock'
expect_text "$folder/node1.log" "initial rule 'user:typo.*soon"
warns() { lockctl health 2>&1 | grep 'rules are unfinished'; }
eventually warns || fail "health does not warn"
expect_exit 69 lockctl show a --timeout 500ms

# shellcheck disable=SC2016 # The script must not expand it either.
prefix='$(id)/'
restart_with 'user:app see,lock --limit locks=9' "user:* see $prefix"
rules_are "$self" user:admin user:app "user:*$prefix"
wait $early || fail "a client that has waited for the rules gets no lock"
expect_exit 77 lockctl rule set user:app all --timeout "$patience"

echo "a restart brings no rule back"
expect_exit 0 as_admin lockctl rule remove user:app --timeout "$patience"
restart_with 'user:app see'
rules_are "$self" user:admin "user:*$prefix"
echo ok

# SPDX-License-Identifier: Apache-2.0
# Helpers for the tests of swaps between voters and spares. Source it after test.bash.
# shellcheck disable=SC2154 # cluster_begin sets the variables.

# roles_are "1:voter 2:learner 3:replaced 4:spare": the leader has these members, and no change is in progress.
roles_are() {
	"$bin/cli/lockctl" status --json 2>/dev/null | jq -e --arg want "$1" '
		{"1": "voter", "4": "learner", "20": "spare", "52": "replaced"} as $names |
		any(.nodes[] | select(.role == "leader") | [.peers | sort_by(.node)[] | "\(.node):\($names[.roles | tostring])"];
			join(" ") == $want)'
}

await_roles() { eventually roles_are "$1" || fail "the roles are not $1: $("$bin/cli/lockctl" cluster members 2>&1)"; }

health_says() { "$bin/cli/lockctl" health >"$folder/health"; grep -qE -- "$1" "$folder/health"; }
await_health() { eventually health_says "$1" || fail "health does not say '$1': $(<"$folder/health")"; }

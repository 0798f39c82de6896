#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Runs lockd with the given arguments. If the cluster has no access rules, it gets the administrators and the lines of
# INITIAL_RULES. Every pod does this, because any one may be absent.
self=user:$(id -un 2>/dev/null)
marker=setup:unfinished # See first-admin in lockd.conf(5).

# Repeats `lockctl rule` while the cluster is unavailable, and prints the last output.
rule() {
	local output status=69
	while ((status == 69)); do
		output=$(lockctl rule "$@" 2>&1 </dev/null)
		status=$?
		((status != 69)) || sleep 0.5
	done
	echo "$output"
	return $status
}

set_rules() {
	local others output words
	others=$(rule ls --json | grep '"principal":' | grep -vF "\"$self\"")
	# Only an administrator sees the rules of others.
	[[ $others = *"\"$marker\""* ]] || { [ -z "$others" ] && rule test me admin any >/dev/null; } || return
	while read -ra words; do
		output=$(rule set "${words[@]}") && continue
		echo "clients wait, because the initial rule '${words[*]}' has failed; correct initialRules: $output" >&2
		return
	done < <(printf '%s\n' "$self all" "$marker none" 'user:admin all' "$INITIAL_RULES")
	rule remove $marker >/dev/null
}

# lockd does not reap children, so this one stays.
(set_rules; exec sleep infinity) &
exec lockd --first-admin="$self" "$@"

#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Runs lockd with the given arguments. If the cluster has no access rules, it gets the administrators and the lines of
# INITIAL_RULES. Every pod does this, because any one may be absent.
self=user:$(id -un 2>/dev/null)
unfinished=$LOCKD_CONF_DATA.rules-unfinished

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
	local output words
	# The list is also empty if no rule applies to this user.
	if [[ $(rule ls --json) != *'"principal"'* ]] && rule test me admin any >/dev/null; then touch "$unfinished"; fi
	[ -e "$unfinished" ] || return
	while read -ra words; do
		output=$(rule set "${words[@]}") ||
			echo "the initial rule '${words[*]}' has failed; correct it and run 'lockctl rule set': $output" >&2
	done <<<"$self all"$'\n'"$INITIAL_RULES"$'\nuser:admin all'
	rm "$unfinished"
}

# lockd does not reap children, so this one stays.
(set_rules; exec sleep infinity) &
exec lockd --first-admin="$self" "$@"

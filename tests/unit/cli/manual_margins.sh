#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# manual_margins.sh FAKE_LOCKCTL ROOT: checks that no printed command line makes lockctl warn about its margins.
set -euo pipefail
lockctl=$1
cd "$2"
relevant='--(ttl|kill-after|cleanup)'
checked=0
while read -r file; do
	lease_ttl=
	while read -r line; do
		options=$(grep -oP -- '--(ttl|kill-after|cleanup-margin)[ =]\d\w*' <<<"$line" || true)
		[[ $line != *'lease acquire'* ]] || { lease_ttl=$options; continue; }
		[[ $line != *'lease run'* ]] || options+=" $lease_ttl"
		[[ ! $line =~ --cleanup[\ =] ]] || options+=' --cleanup true'
		# shellcheck disable=SC2086 # several options
		if ! output=$("$lockctl" campaign name value $options -- true 2>&1 </dev/null) || [ -n "$output" ]; then
			printf '%s: %s\n%s\n' "$file" "$line" "$output"
			exit 1
		fi
		checked=$((checked + 1))
	done < <(sed -e :join -e '/\\$/{N; s/\\*\n//; b join}' "$file" |
		grep -E "(lockctl (lock|campaign|singleton|lease (acquire|run)) |_OPTIONS=).*$relevant")
done < <(grep -rlE -- "$relevant" README.md docs examples systemd containers cli/args/verb.c)
[ "$checked" -ge 10 ] || { echo "only $checked command lines were found"; exit 1; }
echo "ok: $checked command lines"

#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# check.sh fails if a search is incomplete, or has another result than expected.
set -euo pipefail
here=$(cd "$(dirname "$0")" && pwd)
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cp "$here"/{check.sh,macros.inc} "$work"
cat >"$work/counter.pml" <<'END'
#include "macros.inc"
mtype:rule = {
	UNNECESSARY
}
#ifndef STEPS
#define STEPS 100
#endif
int n, other;
byte cells[1];
active proctype counter() {
end:	do
	:: n < STEPS -> n++
#ifdef ENDLESS
	:: other < 10000 -> other++
#endif
#ifdef BROKEN
	:: assert(n < STEPS)
#endif
#ifdef OVERFLOW
	:: cells[n] = 1
#endif
	od
}
END

# refuses MESSAGE COMMAND…
refuses() {
	local message=$1 output
	shift
	if output=$(env "$@" 2>&1) || [[ $output != *"$message"* ]]; then
		echo "expected a failure with '$message' from: $*"
		echo "$output"
		exit 1
	fi
}

"$work/check.sh" counter
refuses 'did not finish' MAX_DEPTH=50 "$work/check.sh" counter
refuses 'did not finish' MAX_MEGABYTES=1 "$work/check.sh" counter
refuses 'did not finish' MAX_SECONDS=1 "$work/check.sh" counter ENDLESS STEPS=10000
refuses 'did not finish' "$work/check.sh" counter OVERFLOW WITHOUT=UNNECESSARY
refuses 'does not need the omitted rule' "$work/check.sh" counter WITHOUT=UNNECESSARY
refuses "has no switch 'BROKE'" "$work/check.sh" counter BROKE
refuses "has no bound 'BROKEN'" "$work/check.sh" counter BROKEN=0
refuses "has no rule 'STEPS'" "$work/check.sh" counter WITHOUT=STEPS
refuses 'line 12: n < STEPS -> n++' "$work/check.sh" --trail counter BROKEN STEPS=2
echo 'all BROKEN' >"$work/counter.cases"
refuses 'see the counterexample' "$work/check.sh" all
refuses 'has no configuration' "$work/check.sh" wide

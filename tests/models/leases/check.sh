#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Checks the lease models with Spin.
#
#   check.sh sample|all|wide [MODEL…]   runs the configurations in MODEL.cases; `all` includes `sample`
#   check.sh MODEL [SWITCH…]            runs one configuration, such as `lease REVOKE ONE WITHOUT=BAR`
#   check.sh --trail MODEL [SWITCH…]    also prints a shortest counterexample
#
# A configuration with WITHOUT=RULE must violate an assertion, and every other one must hold. A search fails if it
# exceeds MAX_MEGABYTES, MAX_DEPTH or MAX_SECONDS (of CPU time, so that a busy machine does not matter).
set -euo pipefail

here=$(cd "$(dirname "$0")" && pwd)
megabytes=${MAX_MEGABYTES:-6000} depth=${MAX_DEPTH:-3000000} seconds=${MAX_SECONDS:-1800}
trail=
[ "${1:-}" != --trail ] || { trail=yes; shift; }

fail() {
	echo "check.sh: $*" >&2
	exit 2
}

[ $# -gt 0 ] || fail "usage: check.sh sample|all|wide [MODEL…], or check.sh [--trail] MODEL [SWITCH…]"
command -v spin >/dev/null || fail "spin is missing; install it with scripts/packages.sh"
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cp "$here"/*.pml "$here"/*.inc "$work"
cd "$work"

need_model() {
	[ -e "$1.pml" ] || fail "there is no model '$1'; choose one of: $(basename -s .pml ./*.pml | xargs)"
}

# Prints one line, and returns 1 unless the result is the expected one.
check() {
	local model=$1 expected=holds optimization=-O2 hash_bits=24 switch result
	shift
	for switch; do
		grep -Eq "^#.*(if|ifdef|ifndef|defined)[ (]${switch%%=*}\b" "$model.pml" macros.inc ||
			fail "$model.pml has no switch '${switch%%=*}'; the comment at its top lists them"
		# A counterexample usually takes less time than an optimizing compiler.
		[[ $switch != WITHOUT=* ]] || expected=violated optimization=-O0 hash_bits=20
	done
	rm -f pan pan.* ./*.trail
	{ spin "${@/#/-D}" -a "$model.pml" &&
		cc "$optimization" -w ${trail:+-DBFS} -DSAFETY -DNOREDUCE -DNOFAIR -DMEMLIM="$megabytes" -o pan pan.c; } >log 2>&1 ||
		fail "cannot compile $model${*:+ $*}: $(cat log)"
	(ulimit -t "$seconds" && ./pan -n -w"$hash_bits" -m"$depth" || true) >log 2>&1

	if grep -q '^pan:1: assertion violated  *[^- ]' log; then # "violated - …" would be an error in the model
		result=violated
	elif grep -q 'errors: 0$' log && ! grep -Eq 'not completed|too small|out of memory|MEMLIM' log; then
		result=holds
	else
		echo "$model${*:+ $*}: FAILED: the search did not finish (limits: $megabytes MB, depth $depth, $seconds s)"
		head -n 20 log
		return 1
	fi
	[ "$trail$result" != yesviolated ] || spin "${@/#/-D}" -t -B -T "$model.pml"
	printf '%s: %s, %s states' "$model${*:+ $*}" "$result" "$(awk '/states, stored/ {print $1}' log)"
	if [ "$result" = "$expected" ]; then
		echo
	elif [ "$result" = holds ]; then
		echo ": FAILED: this configuration does not need the omitted rule"
		return 1
	else
		echo ": FAILED: see the counterexample with check.sh --trail $model${*:+ $*}"
		return 1
	fi
}

case $1 in
sample | wide) tiers=$1 ;;
all) tiers='sample|all' ;;
*)
	need_model "$1"
	check "$@"
	exit
	;;
esac
shift
models=("$@")
[ $# -gt 0 ] || mapfile -t models < <(basename -s .pml ./*.pml)
status=0
for model in "${models[@]}"; do
	need_model "$model"
	cases=$(grep -E "^($tiers)( |$)" "$here/$model.cases") || fail "$model.cases has no configuration for this tier"
	while read -r -a words; do
		check "$model" "${words[@]:1}" || status=1
	done <<<"$cases"
done
exit $status

#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Checks the lease models with Spin.
#
#   check.sh sample|all|wide [MODEL…]   runs the configurations in MODEL.cases; `all` includes `sample`
#   check.sh MODEL [SWITCH…]            runs one configuration, such as `lease REVOKE REQUESTS=1 WITHOUT=BAR`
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

[[ ${1:--} != -* ]] || fail "usage: check.sh sample|all|wide [MODEL…], or check.sh [--trail] MODEL [SWITCH…]"
command -v spin >/dev/null || fail "spin is missing; install it with scripts/packages.sh"
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cp "$here"/*.pml "$here"/*.inc "$work"
cd "$work"

need_model() {
	[ -e "$1.pml" ] || fail "there is no model '$1'; choose one of: $(basename -s .pml ./*.pml | xargs)"
}

# need_switch MODEL SWITCH
need_switch() {
	local rules name=${2%%=*}
	rules=" $(awk '/^mtype:rule/ {on = 1; next} /^}/ {on = 0} on && $1 ~ /^[A-Z]/ {print $1}' "$1.pml" | tr -d , | xargs) "
	if [ "$name" = WITHOUT ]; then
		[[ $rules == *" ${2#*=} "* ]] || fail "$1.pml has no rule '${2#*=}'; its rules are:$rules"
	elif [[ $rules == *" $name "* ]]; then
		fail "$name is a rule; omit it with WITHOUT=$name"
	elif [[ $2 == *=* ]]; then
		grep -q "^#ifndef $name$" "$1.pml" || fail "$1.pml has no bound '$name'; see its section 'Bounds'"
	else
		grep -Eq "^#(ifdef $name\b|.*defined\($name\))" "$1.pml" ||
			fail "$1.pml has no switch '$name'; the comment at its top lists them"
	fi
}

# print_trail MODEL SWITCH…: unless the model has printf(), prints the first line and the plain assignments of each step.
print_trail() {
	local model=$1.pml
	shift
	if grep -q printf "$model"; then
		spin "${@/#/-D}" -t -B -T "$model" | grep -v '^spin: text'
		return
	fi
	spin "${@/#/-D}" -t -p -B -T "$model" | awk -F '\t' '
		FNR == NR { sub(/^[ \t]*(:: )?/, ""); source[FNR] = $0; next }
		/^spin: .*Error/ { print }
		!match($2, /pml:[0-9]+/) { next }
		$1 + 0 != step {
			step = $1 + 0; line = substr($2, RSTART + 4, RLENGTH - 4)
			print step ". line " line ": " source[line]
		}
		$3 ~ /^\[[a-z][^ (]+ = / && $3 !~ /->/ { print "\t" substr($3, 2, length($3) - 2) }' "$model" -
}

# Prints one line, and returns 1 unless the result is the expected one.
check() {
	local model=$1 expected=holds optimization=-O2 hash_bits=24 switch result
	shift
	for switch; do
		need_switch "$model" "$switch"
		[[ $switch == WITHOUT=* ]] || continue
		[ $expected = holds ] || fail "a configuration can omit only one rule"
		# A counterexample usually takes less time than an optimizing compiler.
		expected=violated optimization=-O0 hash_bits=20
	done
	rm -f pan pan.* ./*.trail
	{ spin "${@/#/-D}" -a "$model.pml" &&
		cc "$optimization" -w ${trail:+-DBFS} -DSAFETY -DNOREDUCE -DNOFAIR -DMEMLIM="$megabytes" -o pan pan.c; } >log 2>&1 ||
		fail "cannot compile $model${*:+ $*}: $(cat log)"
	(ulimit -t "$seconds"; ./pan -n -w"$hash_bits" -m"$depth" || true) >log 2>&1

	if grep -q '^pan:1: assertion violated  *[^- ]' log; then # "violated - …" would be an error in the model
		result=violated
	elif grep -q 'errors: 0$' log && ! grep -Eq 'not completed|too small|out of memory|MEMLIM' log; then
		result=holds
	else
		echo "$model${*:+ $*}: FAILED: the search did not finish (limits: $megabytes MB, depth $depth, $seconds s)"
		head -n 20 log
		return 1
	fi
	[ "$trail$result" != yesviolated ] || print_trail "$model" "$@"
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

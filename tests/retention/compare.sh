#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# compare.sh BUILD [DISTURBANCE…]: runs matrix.sh for BUILD and for the previous release, without other clients, with
# 1,000, and at a distance. Lists the cells that got worse, and fails if a holder of BUILD was told to stop.
# The release is built from Git history in BUILD/VERSION.
. "$(dirname "$0")/../released/release.bash"
set -o pipefail
matrix=$(dirname "$0")/matrix.sh
build=$(realpath "${1:?usage: compare.sh BUILD [DISTURBANCE...]}")
shift
unshare --net true 2>/dev/null || skip "namespaces need root"
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

use_release "$latest_release"
build_release "$build/$release" -O2 all
cmake --install "$build/$release/build" --prefix "$work/previous" >/dev/null &&
	cmake --install "$build" --prefix "$work/current" >/dev/null || fail "cannot install"

# cells FILE: prints a line for each cell of a result in which holders were told to stop.
cells() { awk '{ for (i = 2; i <= NF; i++) if (sub(/:[0-9]+$/, "", $i)) print $1, $i }' "$1" | sort; }

status=0
for size in --crowd=0 --crowd=1000 --distance=200; do
	options=("${size%=*}" "${size#*=}")
	echo "-- $release, ${options[*]}"
	"$matrix" "${options[@]}" --packages "$build/$release" "$work/previous" "$@" | tee "$work/before"
	[ $? -le 1 ] || status=1
	echo "-- this build, ${options[*]}"
	"$matrix" "${options[@]}" "$work/current" "$@" | tee "$work/after" || status=1
	comm -13 <(cells "$work/before") <(cells "$work/after") | sed "s/\$/ (${options[*]})/" >>"$work/worse"
done
echo "-- cells that are worse than in $release: $(wc -l <"$work/worse")"
cat "$work/worse"
exit $status

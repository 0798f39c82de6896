#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Fuzzes the parsers of untrusted input with libFuzzer, one target at a time, on one core.
#   tests/fuzz/run.sh [SECONDS [TARGET…]]   default: 600 seconds in total, all targets
# After a failure, it prints how to reproduce it, goes on with the next target, and finally exits with 1. The corpus is
# kept in build/fuzz/corpus, and the next run continues from it.
set -euo pipefail
cd "$(dirname "$0")/../.."
seconds=${1:-600}
[[ $seconds =~ ^[1-9][0-9]*$ ]] || {
	echo "usage: tests/fuzz/run.sh [SECONDS [TARGET…]]" >&2
	exit 64
}
known=$(sed -n 's/^fuzz_target(\([a-z_]*\).*/\1/p' tests/fuzz/CMakeLists.txt)
targets=("${@:2}")
[ ${#targets[@]} -gt 0 ] || mapfile -t targets <<<"$known"
for target in "${targets[@]}"; do
	grep -qx -- "$target" <<<"$known" || {
		echo "$0: there is no target $target, but $(xargs <<<"$known")" >&2
		exit 64
	}
done

scripts/packages.sh
cmake --preset fuzz >/dev/null
cmake --build --preset fuzz --target "${targets[@]/#/search-}" "${targets[@]/#/fuzz-}" | tail -n 1

# AddressSanitizer's heap bookkeeping takes nine tenths of the time, mostly for the state's large tables. The search
# runs without it, and the resulting corpus is then replayed with it.
light=poison_heap=0:quarantine_size_mb=0:thread_local_quarantine_size_kb=0:max_malloc_fill_size=0
each=$((seconds / ${#targets[@]}))
[ "$each" -gt 0 ] || each=1
search() { # TARGET FLAG…
	build/fuzz/tests/fuzz/search-"$1" -max_len=16384 -timeout=60 -rss_limit_mb=2048 -artifact_prefix="$failed/" "${@:2}" \
		"$corpus" >"$failed.log" 2>&1 && return
	tail -n 40 "$failed.log"
	echo "$1 failed; again with: build/fuzz/tests/fuzz/fuzz-$1 $failed/FILE" >&2
	status=1
	return 1
}
status=0
for target in "${targets[@]}"; do
	corpus=build/fuzz/corpus/$target failed=build/fuzz/failed/$target kept=tests/fuzz/kept/$target
	mkdir -p "$corpus" "$failed"
	# shellcheck disable=SC2046 # The option and its value are two words.
	build/fuzz/tests/fuzz/fuzz-"$target" --make "$corpus" $([ ! -e "$kept" ] || echo --kept "$kept")
	ASAN_OPTIONS=$light search "$target" -max_total_time="$each" -detect_leaks=0 || continue
	echo "$target: $(sed -n 's/^Done //p' "$failed.log"), $(sed -n 's/.*DONE *\(cov: [0-9]*\).*/\1/p' "$failed.log")"
	search "$target" -runs=0 || continue
done
exit $status

#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# What the pure libraries ask of the world, by the linker's word. symbols.sh RAFT STATE NODE API (static libraries).
# Further arguments are object files, whose dependencies on higher layers must be exactly those in upward-calls.txt.
set -u
. "$(dirname "$0")/../harness/unknown_commands.bash"
raft=${1:?usage: symbols.sh RAFT STATE NODE API} state=$2 node=$3 api=$4
failed=0
here=$(dirname "$0")
nm "$@" >/dev/null || exit 1

undefined() { nm -u "$@" 2>/dev/null | awk 'NF == 2 && $1 == "U" {print $2}' | sort -u; }
defined() { nm --defined-only "$@" 2>/dev/null | awk 'NF == 3 {print $3}' | sort -u; }

# allow LIBRARY PATTERN PROVIDERS…: what LIBRARY needs and neither it nor the providers define must match the pattern
allow() {
	local library=$1 pattern=$2 extra
	shift 2
	extra=$(comm -23 <(undefined "$library") <(defined "$library" "$@") | grep -vxE "$pattern")
	if [ -n "$extra" ]; then
		echo "$library asks for:" $extra
		failed=1
	fi
}
memory='memcpy|memmove|memset|memcmp|bcmp|memchr|_GLOBAL_OFFSET_TABLE_|__stack_chk_fail'
heap='malloc|calloc|realloc|free|abort|__assert_fail|strlen|qsort|v?snprintf|__v?snprintf_chk|__mem(cpy|move|set)_chk'
protobuf='protobuf_c_.*|XXH.*'
allow "$raft" "memcpy|memmove|memset|memcmp|bcmp|raft_panic|_GLOBAL_OFFSET_TABLE_"
allow "$state" "$memory|$heap|$protobuf|SHA256.*" "$api"
allow "$node" "$memory|$heap|$protobuf|raft_panic|latency_bounds_(long|short)" "$api" "$state" "$raft"
# The core of the client library reaches the system only through its driver, except that lockd_backup_check() reads a file.
mapfile -t core < <(printf '%s\n' "${@:5}" | grep /lockd-core.dir/)
text='str(n?dup|n?cmp|r?chr|str|c?spn|toull?|verscmp)|__isoc23_strtoull?|__ctype_b_loc|__errno_location|bsearch'
if [ ${#core[@]} -gt 0 ] && comm -23 <(undefined "${core[@]}") <(defined "${core[@]}" "$api") |
	grep -vxE '_Unwind_Resume|__gcc_personality_v0' |
	grep -vxE "$memory|$heap|$protobuf|$text|SHA256.*|lockd__driver_.*|lockd__clock_(us|wall_ms)|read|__read_chk"; then
	echo "^ the core of the client library must not use these symbols"
	failed=1
fi
[ -n "$(defined "$raft")" ] || { echo "$raft defines nothing"; failed=1; }

# Prints "USER DEFINER", as source paths, for each pair of object files that share a symbol.
dependencies() {
	nm -A -g -P "$@" | sed -E 's,^.*/(lockd/node|client-lib)/CMakeFiles/[^/]*/(\./)?([^:]*)\.o:,\1/\3,' | awk '
		$3 == "U" { uses[$1 " " $2] = $2; next }
		{ definer[$2] = $1 }
		END { for (use in uses) if (uses[use] in definer) { split(use, part); print part[1], definer[uses[use]] } }'
}
# Any module of the node may call its dispatchers.
upward=$(dependencies "${@:5}" | grep -vE ' lockd/node/(node|replica)\.c$' |
	awk -f "$here/layers.awk" | sort -u)
diff <(grep -v '^#' "${UPWARD_CALLS:-$here/upward-calls.txt}" | sort) - <<<"$upward" || {
	echo "^ '>' is a new dependency on a higher layer: remove it. '<' no longer exists: delete it from upward-calls.txt."
	failed=1
}
exit $failed

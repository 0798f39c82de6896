#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Every header compiles alone, and twice in a row; the public ones also as C11, C++17 and C++23.
set -u
. "$(dirname "$0")/../harness/unknown_commands.bash"
. "$(dirname "$0")/../harness/changed.bash"
root=${1:?usage: headers.sh ROOT BUILD CC CXX} build=$2 cc=$3 cxx=$4
cd "$root" || exit 1
failed=0 checked=0
flags="-fsyntax-only -Wall -Wextra -Werror -I. -Iapi/include -Iraft/include -Iclient-lib/include -I$build/api"
flags+=" $(pkg-config --cflags-only-I lua5.1)"

mapfile -t files < <(find api common raft tls lockd client-lib cli gateways tests -name '*.h' | sort)
keep_changed_files client-lib/include api/include
for header in "${files[@]}"; do
	private=
	case $header in
	tests/unit/* | tests/sim/*) private="-I$(dirname "$header") -include setjmp.h -include stdarg.h -include stddef.h -include stdint.h -include cmocka.h" ;;
	esac
	checked=$((checked + 1))
	printf '#include "%s"\n#include "%s"\n' "$header" "$header" |
		$cc -std=gnu23 $flags $private -iquote "$(dirname "$header")" -x c - || { echo "$header: does not compile alone"; failed=1; }
done
for header in client-lib/include/lockd/*.h api/include/lockd/*.h; do
	[ -e "$header" ] || continue
	for compiler in "$cc -std=gnu11 -x c" "$cxx -std=c++17 -x c++" "$cxx -std=c++23 -x c++"; do
		printf '#include "%s"\nint main(void) { return 0; }\n' "$header" |
			$compiler $flags - || { echo "$header: does not compile with $compiler"; failed=1; }
	done
done
[ $checked -gt 0 ] || { echo "no headers found"; failed=1; }
echo "$checked headers"
exit $failed

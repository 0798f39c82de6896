# SPDX-License-Identifier: Apache-2.0
# Sourced by the scripts that build an earlier release from Git history. They set $here, $commit and $build first.
: "${here:?}" "${commit:?}" "${build:?}"
source=$build/$commit

# build_release TARGET…: builds the release in $source/build. Exits 77 if the history is not available, as in a shallow
# clone or a source archive. The caller can replace the compiler's flags by setting $cflags.
build_release() {
	git -C "$here" cat-file -e "$commit^{commit}" 2>/dev/null || { echo "skipped: the Git history lacks $commit"; exit 77; }
	mkdir -p "$source"
	git -C "$here/../.." archive "$commit" | tar -x -C "$source"
	cmake -S "$source" -B "$source/build" -G Ninja -DCMAKE_BUILD_TYPE=Debug -DCMAKE_C_FLAGS_DEBUG="${cflags:--O0}" \
		-DCMAKE_BUILD_RPATH_USE_ORIGIN=ON >/dev/null
	cmake --build "$source/build" -j "$(nproc)" --target "$@" | tail -n 20
}

# combine NAME BUILD SUBDIRECTORY OTHER_BUILD: creates $source/NAME, which is BUILD with one subdirectory replaced.
combine() {
	mkdir -p "$source/$1"
	ln -sfn -t "$source/$1" "$2"/{lockd,cli,client-lib,examples,tests,web}
	ln -sfn -t "$source/$1" "$4/$3"
}

# use_present_library: from here on, the release's programs load the library of $build.
use_present_library() {
	export LD_LIBRARY_PATH=$build/client-lib
	grep -qF "$build/client-lib/liblockd.so.0" < <(ldd "$source/build/cli/lockctl") ||
		{ echo "FAILED: the old lockctl does not load the present library" >&2; exit 1; }
}

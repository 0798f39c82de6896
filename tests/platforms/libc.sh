#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# libc.sh BUILD musl|glibc-2.34: compiles the programs and the library against another C library, with warnings as
# errors, and checks that this C library defines every symbol that they need from it. Nothing is linked or run, because
# the other libraries on this host are built for its own C library. BUILD is a finished build without sanitizers.
#   GLIBC_SYSROOT   a sysroot with glibc 2.34; by default, micromamba installs the one from conda-forge
set -euo pipefail
export LC_ALL=C
usage='usage: libc.sh BUILD musl|glibc-2.34'
build=$(realpath "${1:?$usage}") libc=${2:?$usage}
cd "$(dirname "$0")/../.."
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
skip() {
	echo "skipped: $*"
	exit 77
}
triplet=$(gcc -print-multiarch)

case $libc in
musl)
	command -v musl-gcc >/dev/null || skip "needs musl-gcc (Debian: musl-tools)"
	# Before musl 1.2.5, string.h has a declaration that conflicts with libgen.h in C23.
	mkdir "$work/musl"
	sed '/^char \*basename();$/d' "/usr/include/${triplet/gnu/musl}/string.h" >"$work/musl/string.h"
	compiler="env REALGCC=gcc musl-gcc -isystem $work/musl" c_libraries=("/usr/lib/${triplet/gnu/musl}/libc.so")
	;;
glibc-2.34)
	sysroot=${GLIBC_SYSROOT:-}
	if [ -z "$sysroot" ]; then
		command -v micromamba >/dev/null && [ "$(uname -m)" = x86_64 ] ||
			skip "needs GLIBC_SYSROOT, or micromamba on x86-64"
		micromamba create -q -y -p "$work/conda" -c conda-forge sysroot_linux-64=2.34 >/dev/null
		sysroot=$work/conda/x86_64-conda-linux-gnu/sysroot
	fi
	grep -qsE '^#define\s+__GLIBC_MINOR__\s+34$' "$sysroot/usr/include/features.h" || {
		echo "$0: $sysroot does not contain the headers of glibc 2.34; correct GLIBC_SYSROOT" >&2
		exit 64
	}
	compiler="gcc -nostdinc -isystem $(gcc -print-file-name=include) -isystem $sysroot/usr/include"
	c_libraries=("$sysroot"/lib64/{libc.so.6,libm.so.6,ld-linux*} "$sysroot/usr/lib64/libc_nonshared.a")
	;;
*) echo "$usage" >&2 && exit 64 ;;
esac

# Only the headers of the dependencies are visible, so that the host's C library cannot supply a missing one.
mkdir "$work/include" "$work/objects"
for name in asm asm-generic linux bsd nng openssl protobuf-c libsmartcols systemd gnutls sqlite3.h xxhash.h sha2.h \
	sha256.h uthash.h utlist.h curses.h ncurses.h ncurses_dll.h unctrl.h term.h jansson{,_config}.h microhttpd.h \
	cjose curl sha1.h lua5.1-deb-multiarch.h; do
	for directory in /usr/include "/usr/include/$triplet"; do
		[ ! -e "$directory/$name" ] || cp -rL "$directory/$name" "$work/include"
	done
done

jq -j --arg build "$build" --arg work "$work" --arg compiler "$compiler" '
	map(select(.command | test(" -o (tests|bench|examples|cli/static)/") | not)) | unique_by(.file) | to_entries[] |
	.key as $number | .value.command | sub("^[^ ]+"; $compiler) | sub(" -o [^ ]+"; " -o \($work)/objects/\($number).o") |
	"cd \($build | @sh) && \(.) -O0 -g0 -Werror -idirafter \($work)/include\u0000"' "$build/compile_commands.json" |
	xargs -0 -r -n 1 -P "$(nproc)" sh -c || {
	echo "FAILED: lockd does not compile with $libc" >&2
	exit 1
}

symbols() { nm --portability --quiet "$@" | sed 's/[@ ].*//' | sort -u; }
exported() {
	for file; do
		if [[ $file == *.a ]]; then symbols --defined-only "$file"; else symbols --defined-only --dynamic "$file"; fi
	done | sort -u
}
# A file named *.so can be a linker script, or a link to a library of another name, so read the versioned files.
dependencies=()
while read -r library; do
	library=$(realpath "$library")
	dependencies+=("${library%.so*}".so.[0-9]*)
done < <(grep -oE '/usr/lib/[^ ]+\.so' "$build/build.ninja" | sort -u | grep -v '/lib[cm]\.so')
{
	symbols --defined-only --extern-only "$work"/objects/*.o
	exported "${c_libraries[@]}" "${dependencies[@]}" "$(gcc -print-libgcc-file-name)"
	exported "$(gcc -print-file-name=libgcc_s.so.1)"
	echo _GLOBAL_OFFSET_TABLE_
} >"$work/defined"
symbols --undefined-only "$work"/objects/*.o >"$work/needed"
if grep -vxFf "$work/defined" "$work/needed"; then
	echo "FAILED: $libc does not define these symbols" >&2
	exit 1
fi
echo "ok: $(find "$work/objects" -name '*.o' | wc -l) files compile with $libc"

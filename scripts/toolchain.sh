#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# toolchain.sh DIRECTORY: installs GCC 16, CMake 4.4 and Node.js 26 from conda-forge into DIRECTORY/lib/toolchain, and
# their commands into DIRECTORY/bin. Builds use the system's headers and libraries, so their results run without it.
set -euo pipefail
[[ $# -eq 1 && $1 && $1 != -* ]] || {
	echo "usage: scripts/toolchain.sh DIRECTORY" >&2
	exit 64
}
command -v micromamba >/dev/null || {
	echo "$0: micromamba is not on PATH; install it, or get GCC 16, CMake 4.4 and Node.js 26 in another way" >&2
	exit 77
}
case $(uname -sm) in
'Linux x86_64') platform=linux-64 ;;
'Linux aarch64') platform=linux-aarch64 ;;
*) echo "$0: only Linux on x86-64 and ARM64 is supported" >&2 && exit 69 ;;
esac
directory=$(realpath -m "$1")
[[ $directory != *[^[:alnum:]/._+@-]* ]] || {
	echo "$0: the path '$directory' may contain only letters, digits and the characters /._+@-" >&2
	exit 64
}
bin=$directory/bin home=$directory/lib/toolchain
compilers=(cc gcc c++ g++) gcc_tools=(gcov gcc-ar gcc-nm gcc-ranlib) tools=(cmake ctest node npm)
for name in "${compilers[@]}" "${gcc_tools[@]}" "${tools[@]}"; do
	[ -d "$home" ] || [ ! -e "$bin/$name" ] || {
		echo "$0: $bin/$name already exists; remove it, or choose another directory" >&2
		exit 73
	}
done
mkdir -p "$bin" "$home"

# create NAME PACKAGE...
create() { micromamba create -q -y -p "$home/$1" --override-channels -c conda-forge "${@:2}" >/dev/null; }

# GCC and CMake both search their own prefix. Neither may find the OpenSSL, SQLite and ncurses that the tools depend on.
create gcc {gcc,gxx}_impl_"$platform"=16
create tools cmake=4.4 nodejs=26
rm -r "$home/tools/include"
for name in "${tools[@]}"; do ln -sf "$home/tools/bin/$name" "$bin"; done

gcc=$home/gcc/bin/$(uname -m)-conda-linux-gnu
for name in "${gcc_tools[@]}"; do ln -sf "$gcc-$name" "$bin/$name"; done
for name in "${compilers[@]}"; do
	options=--sysroot=/
	[[ $name != *++ ]] || options+=' -static-libstdc++' # The system's is older than the headers.
	printf '#!/bin/sh\nexec %s %s "$@"\n' "$gcc-$name" "$options" | install /dev/stdin "$bin/$name"
done

# conda-forge's specs give every program a run path, which only the sanitizers need. The other options are the defaults of
# Debian's GCC.
specs=$("$gcc-gcc" -print-file-name=specs)
rm "$specs"
cat >"$specs" <<END
$("$gcc-gcc" -dumpspecs)

*link:
+ --build-id --enable-new-dtags %{fsanitize=*:-rpath $home/gcc/lib;:--as-needed}

END

echo "Installed GCC $("$bin/cc" -dumpfullversion), CMake and Node.js. Put them first on PATH:"
echo "  export PATH=$bin:\$PATH"

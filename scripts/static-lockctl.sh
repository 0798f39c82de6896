#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# static-lockctl.sh DIRECTORY [LIBRARIES]: builds the static lockctl and its notices into DIRECTORY, and prints the
# program's path. It needs Debian 12, and installs the build dependencies. Static libraries in the directory LIBRARIES,
# such as libsmartcols.a or libc.a, replace those of Debian.
set -euo pipefail
[[ ($# -eq 1 || $# -eq 2) && $1 != -* ]] || {
	echo "usage: scripts/static-lockctl.sh DIRECTORY [LIBRARIES]" >&2
	exit 64
}
output=$(realpath -m "$1") replacements=()
if [ $# -eq 2 ]; then
	replacements=("$(realpath -m "$2")"/lib*.a)
	[ -e "${replacements[0]}" ] || {
		echo "$0: $2 is not a directory with static libraries (lib*.a)" >&2
		exit 64
	}
fi
cd "$(dirname "$0")/.."
# shellcheck source=scripts/release_build.bash
. scripts/release_build.bash
install_packages automake make
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

# fetch_source PACKAGE DIRECTORY: unpacks the newest version that the system's mirrors deliver. It uses a private copy of
# apt's sources and lists.
fetch_source() {
	local file version options=(-o Dir::Etc::SourceList=/dev/null -o "Dir::Etc::SourceParts=$work/sources"
		-o "Dir::State::Lists=$work/lists" -o "Dir::Cache=$work/cache")
	mkdir -p "$work"/{sources,lists/partial,cache}
	for file in /etc/apt/sources.list /etc/apt/sources.list.d/*.{list,sources}; do
		[ ! -r "$file" ] || sed -E 's/^\s*deb\s/deb-src /; s/^Types:.*/Types: deb-src/' "$file" >"$work/sources/${file##*/}"
	done
	# An unrelated repository may have no sources.
	apt-get "${options[@]}" update || true
	for version in $(apt-cache "${options[@]}" showsrc --only-source "$1" | sed -n 's/^Version: //p' | sort -urV); do
		env -C "$work" apt-get "${options[@]}" source --download-only "$1=$version" || continue
		dpkg-source --no-copy --extract "$work/$1_$version.dsc" "$2"
		return
	done
	echo "cannot download the source of $1; apt needs a Debian mirror that has source packages"
	return 1
}

# Debian has no libsmartcols.a. It is built again after each upgrade of the installed package.
build_smartcols() {
	! grep -qsxF "$smartcols_installed" "$util_linux/built" || return 0
	rm -rf "$util_linux"
	logged fetch_source util-linux "$util_linux"
	# Debian's patches change the inputs of Autoconf and Automake, but not those of the other generators.
	logged env -C "$util_linux" AUTOPOINT=true GTKDOCIZE=true LIBTOOLIZE=true autoreconf
	logged env -C "$util_linux" ./configure --disable-all-programs --enable-libsmartcols \
		--disable-{shared,nls,asciidoc} --without-{python,systemd,tinfo,ncursesw}
	logged make -C "$util_linux" -j "$(nproc)" libsmartcols.la
	echo "$smartcols_installed" >"$util_linux/built"
}

# The linker searches this directory first; see cli/static/CMakeLists.txt.
collect_libraries() {
	local library directory=$build/static-libraries
	rm -rf "$directory"
	mkdir "$directory"
	for library in "$util_linux/.libs/libsmartcols.a" "${replacements[@]}"; do cp "$library" "$directory"; done
	# The internal symbols of libsmartcols have common names, which could collide with those of lockctl.
	nm --quiet "$directory/libsmartcols.a" | sed -n 's/.* T scols_/-u scols_/p' |
		xargs ld -r -o "$directory/smartcols.o" "$directory/libsmartcols.a"
	objcopy --wildcard --keep-global-symbol 'scols_*' "$directory/smartcols.o"
}

util_linux=$PWD/build/archive/util-linux
smartcols_installed=$(dpkg-query -W -f '${source:Version}' "libsmartcols-dev:$(dpkg --print-architecture)")
build_smartcols
smartcols_built=$(dpkg-parsechangelog -l "$util_linux/debian/changelog" -S Version)
dpkg --compare-versions "$smartcols_built" ge "$smartcols_installed" ||
	echo "$0: warning: libsmartcols $smartcols_built may lack security fixes; the mirror did not deliver the source of" \
		"$smartcols_installed. To try again, delete $util_linux" >&2
collect_libraries
# The build does not notice that a library has changed.
rm -f "$build/cli/static/lockctl-static"
build_target lockctl-static

version=$(cmake -P cmake/BuildVersion.cmake)
program=$output/lockctl-${version%+*}-linux-$(uname -m)
install -D --strip "$build/cli/static/lockctl-static" "$program"
# The headers of the last two packages contain code.
packages=(libc6-dev libsmartcols-dev libssl-dev libjansson-dev libprotobuf-c-dev libxxhash-dev libmd-dev
	libbsd-dev uthash-dev)
{
	cat <<END
lockctl $version is under the Apache License 2.0. It is linked statically with glibc and libsmartcols, which are under
the GNU Lesser General Public License. To link it with modified versions of them, see "The static lockctl" in
docs/INSTALL.md of lockd's source.

It contains parts of libgcc from GCC $(gcc -dumpfullversion), which are under the GNU General Public License, version 3,
with the GCC Runtime Library Exception, version 3.1.

END
	scripts/notices.sh "${packages[@]}" |
		sed "s/^libsmartcols-dev .*/libsmartcols $smartcols_built (util-linux $smartcols_built)/"
} >"$program.NOTICE"
warn_if_outdated "${packages[@]}"
echo "$program"

# SPDX-License-Identifier: Apache-2.0
# The build tree that the binary archive and the static lockctl share. Source this file in the root of the source tree;
# it installs the build dependencies.
umask 022
export LC_ALL=C
unset LD_LIBRARY_PATH
export CCACHE_BASEDIR= # With a base directory, ccache changes the file names in assertions.

grep -qx VERSION_CODENAME=bookworm /etc/os-release || {
	echo "$0: this system is not Debian 12; run the script there, for example in a container" >&2
	exit 69
}
scripts/packages.sh build
# shellcheck source=scripts/apt.bash
. scripts/apt.bash
install_packages dpkg-dev
# --as-needed is a default of Debian's GCC, but not of every GCC.
eval "$(DEB_BUILD_MAINT_OPTIONS=hardening=+all DEB_CFLAGS_MAINT_APPEND=-g0 \
	DEB_LDFLAGS_MAINT_APPEND=-Wl,--as-needed dpkg-buildflags --export=sh)"
# The date of the man pages and of the archive's files. `git archive` gives exported files the time of their commit.
[ ! -e .git ] || : "${SOURCE_DATE_EPOCH:=$(git log -1 --format=%ct)}"
export SOURCE_DATE_EPOCH=${SOURCE_DATE_EPOCH:-$(stat -c %Y cmake/commit.txt)}

build=$PWD/build/archive/build
mkdir -p "$build"
: >"$build.log"

# logged COMMAND...: prints the output only after a failure, and then exits.
logged() {
	"$@" >>"$build.log" 2>&1 || {
		tail -n 40 "$build.log" >&2
		echo "$0: the build failed; the full log is in $build.log" >&2
		exit 1
	}
}

# build_target TARGET. The systemd units get the paths of /usr/local. Everything else finds its files relative to itself.
# An absolute run path in the build tree would leave its length in the installed files.
build_target() {
	CFLAGS="$CFLAGS $CPPFLAGS" logged cmake -S . -B "$build" -G Ninja --fresh -DLOCKD_TESTS=OFF \
		-DLOCKD_SELF_CONTAINED=ON -DCMAKE_INSTALL_PREFIX=/usr/local -DCMAKE_INSTALL_LIBDIR=lib \
		-DCMAKE_BUILD_RPATH_USE_ORIGIN=ON
	logged cmake --build "$build" --target "$1"
}

# warn_if_outdated PACKAGE...
warn_if_outdated() {
	local outdated
	outdated=$(apt-get --simulate install --only-upgrade "$@" |
		awk -v bundled=" ${*%:*} " '$1 == "Inst" && index(bundled, " " $2 " ") {print $2}' | paste -s -d ' ')
	[ -z "$outdated" ] ||
		echo "$0: warning: the result may lack security fixes; upgrade these packages and repeat: $outdated" >&2
}

#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Builds Debian packages from the working tree and prints their names. Installs the build dependencies.
#   scripts/debian.sh [FOLDER]   output directory; default build/debian
set -euo pipefail
[ $# -le 1 ] && [[ ${1:-} != -* ]] || {
	echo "usage: scripts/debian.sh [FOLDER]" >&2
	exit 64
}
mkdir -p "${1:-$(dirname "$0")/../build/debian}"
folder=$(realpath "${1:-$(dirname "$0")/../build/debian}")
cd "$(dirname "$0")/.."
scripts/packages.sh build

# Build in a copy, so that nothing is written to the source tree or its parent directory.
exec {lock}<"$folder"
flock "$lock"
source=$folder/source
trap 'rm -rf "$source"' EXIT
rm -rf "$source" "$folder"/*.deb
mkdir "$source"
tar -c --exclude=./build --exclude=./.git --exclude=./bench/out --exclude=./sdk/python/lockd/lib --exclude=__pycache__ . | tar -x -C "$source"

# Each commit gets a higher version, or apt would treat the packages as identical.
commit=$(TZ=UTC git log -1 --format=%cd --date=format-local:%Y%m%d.%H%M%S 2>/dev/null || true)
sed -i "1s/)/${commit:++$commit})/" "$source/debian/changelog"
# The copy has no repository, so the programs get their commit from this file.
if [ -e .git ] && hash=$(git rev-parse --verify HEAD 2>/dev/null); then
	echo "$hash" >"$source/cmake/commit.txt"
fi

cd "$source"
dpkg-checkbuilddeps 2>/dev/null || {
	. scripts/apt.bash
	apt_get update
	apt_get build-dep --no-install-recommends ./
}
# Use the caller's compiler cache. debhelper changes HOME, which would give ccache an empty one.
export CCACHE_DIR=${CCACHE_DIR:-$HOME/.cache/ccache}
dpkg-buildpackage -b -us -uc >"$folder/build.log" 2>&1 || {
	tail -n 40 "$folder/build.log" >&2
	echo "$0: the build failed; the full log is in $folder/build.log" >&2
	exit 1
}
rm -f "$folder"/*.changes "$folder"/*.buildinfo
ls "$folder"/*.deb

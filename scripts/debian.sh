#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Builds Debian packages of this tree, as it stands, into a folder, and prints their names. Installs what building them needs.
#   scripts/debian.sh [FOLDER]      default build/debian
set -euo pipefail
[ $# -le 1 ] && [[ ${1:-} != -* ]] || {
	echo "usage: scripts/debian.sh [FOLDER]" >&2
	exit 64
}
mkdir -p "${1:-$(dirname "$0")/../build/debian}"
folder=$(realpath "${1:-$(dirname "$0")/../build/debian}")
cd "$(dirname "$0")/.."

# In a copy, so that neither the tree nor the folder above it is written to.
exec {lock}<"$folder"
flock "$lock"
source=$folder/source
trap 'rm -rf "$source"' EXIT
rm -rf "$source" "$folder"/*.deb
mkdir "$source"
tar -c --exclude=./build --exclude=./.git --exclude=./bench/out --exclude=./python/lockd/lib --exclude=__pycache__ . | tar -x -C "$source"

# Each commit is a version above the one before, or apt would take them for the same package.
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
# What is unchanged comes from the compiler cache, which debhelper would have in a home of its own.
export CCACHE_DIR=${CCACHE_DIR:-$HOME/.cache/ccache}
dpkg-buildpackage -b -us -uc >"$folder/build.log" 2>&1 || {
	tail -n 40 "$folder/build.log" >&2
	echo "$0: the build failed; all that it said is in $folder/build.log" >&2
	exit 1
}
rm -f "$folder"/*.changes "$folder"/*.buildinfo
ls "$folder"/*.deb

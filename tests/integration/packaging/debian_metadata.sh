#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# debian_metadata.sh BUILD SOURCE: quick checks for faults that packages.sh takes minutes to find. Every installed file
# is in exactly one Debian package, and every line of debian/*.install matches an installed file. The version and the
# build dependencies match those of the build. debian/liblockd0.symbols lists exactly the library's functions.
. "$(dirname "$0")/../harness/test.bash"
build=$1 source=$2
folder=$(mktemp -d)
trap 'rm -rf "$folder"' EXIT

DESTDIR=$folder/root cmake --install "$build" --prefix /usr >"$folder/log" 2>&1 || fail "$(tail -n 5 "$folder/log")"
(cd "$folder/root" && find . ! -type d -printf '%P\n' | sort) >"$folder/installed"
# Debian installs libraries in a multiarch directory, systemd units under /lib, and zsh completions in their own
# directory.
grep -hv '^sdk/python/' "$source"/debian/*.install |
	sed 's|^usr/lib/\*/|usr/lib*/|; s|^lib/systemd|usr/lib/systemd|; s|zsh/vendor-completions|zsh/site-functions|' >"$folder/lines"
while read -r line; do
	found=$(cd "$folder/root" && compgen -G "$line") || fail "debian/*.install: nothing is installed as $line"
	(cd "$folder/root" && xargs -I{} find {} ! -type d <<<"$found")
done <"$folder/lines" >"$folder/packaged"
sort -o "$folder/packaged" "$folder/packaged"
diff "$folder/installed" "$folder/packaged" >"$folder/log" || fail "debian/*.install: each installed file (<) must be in exactly one package (>): $(cat "$folder/log")"

version=$(sed -n 's/^project(lockd VERSION \([0-9.]*\).*/\1/p' "$source/CMakeLists.txt")
[ "$(sed -n '1s/.*(\(.*\)).*/\1/p' "$source/debian/changelog")" = "$version" ] || fail "debian/changelog does not begin with $version"

build_depends=$(sed -n '/^Build-Depends:/,/^[A-Z]/s/^ \(lib.*-dev\),$/\1/p' "$source/debian/control" | sort)
script_packages=$(sed -n '/^packages=(/,/^)/p' "$source/scripts/packages.sh" | grep -oE 'lib[a-z0-9.-]+-dev' | grep -vE '^lib(c6|cmocka)-dev$' | sort)
[ "$build_depends" = "$script_packages" ] || fail "debian/control needs $build_depends and scripts/packages.sh installs $script_packages"

# The symbols file alone would accept any library that has the functions, even one without this release's safety fixes.
while read -r package; do
	sed -n "/^Package: $package\$/,/^\$/p" "$source/debian/control" | grep -qE '^ liblockd0 \(>?= \$\{\w+:Version\}\),$' ||
		fail "debian/control: $package accepts an older liblockd0"
done < <(sed -n 's/^Package: //p' "$source/debian/control" | grep -vxE 'lockd|liblockd0')

different=$(comm -3 <(sed -n 's/^ \(lockd_\w*@\S*\) .*/\1/p' "$source/debian/liblockd0.symbols" | sort) \
	<(nm -D --defined-only --with-symbol-versions "$build/client-lib/liblockd.so" | awk '$3 ~ /^lockd_/ {sub("@@", "@", $3); print $3}' | sort))
[ -z "$different" ] || fail "liblockd.so and debian/liblockd0.symbols differ in $different"
mixed=$(sed -n 's/^ .*@//p' "$source/debian/liblockd0.symbols" | sort -u | cut -d ' ' -f 1 | uniq -d)
[ -z "$mixed" ] || fail "debian/liblockd0.symbols gives the functions of $mixed different releases"
echo ok

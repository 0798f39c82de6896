#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# debian_metadata.sh BUILD SOURCE: what packages.sh would find in minutes. Every installed file is in one Debian package and every line of
# debian/*.install names one; the version and the needed packages are those of the build; no listed symbol has left the library.
. "$(dirname "$0")/test.bash"
build=$1 source=$2
folder=$(mktemp -d)
trap 'rm -rf "$folder"' EXIT

DESTDIR=$folder/root cmake --install "$build" --prefix /usr >"$folder/log" 2>&1 || fail "$(tail -n 5 "$folder/log")"
(cd "$folder/root" && find . ! -type d -printf '%P\n' | sort) >"$folder/installed"
# Debian has libraries below the name of the machine, and units in /lib.
grep -hv '^python/' "$source"/debian/*.install | sed 's|^usr/lib/\*/|usr/lib*/|; s|^lib/systemd|usr/lib/systemd|' >"$folder/lines"
while read -r line; do
	found=$(cd "$folder/root" && compgen -G "$line") || fail "debian/*.install: nothing is installed as $line"
	(cd "$folder/root" && xargs -I{} find {} ! -type d <<<"$found")
done <"$folder/lines" >"$folder/packed"
sort -o "$folder/packed" "$folder/packed"
diff "$folder/installed" "$folder/packed" >"$folder/log" || fail "debian/*.install: each installed file (<) belongs into one package (>): $(cat "$folder/log")"

version=$(sed -n 's/^project(lockd VERSION \([0-9.]*\).*/\1/p' "$source/CMakeLists.txt")
[ "$(sed -n '1s/.*(\(.*\)).*/\1/p' "$source/debian/changelog")" = "$version" ] || fail "debian/changelog does not begin with $version"

needed=$(sed -n '/^Build-Depends:/,/^[A-Z]/s/^ \(lib.*-dev\),$/\1/p' "$source/debian/control" | sort)
wanted=$(sed -n '/^packages=(/,/^)/p' "$source/scripts/packages.sh" | grep -oE 'lib[a-z0-9-]+-dev' | grep -vE '^lib(c6|cmocka)-dev$' | sort)
[ "$needed" = "$wanted" ] || fail "debian/control needs $needed and scripts/packages.sh installs $wanted"

gone=$(comm -23 <(sed -n 's/^ \(lockd_\w*@\S*\) .*/\1/p' "$source/debian/liblockd0.symbols" | sort) \
	<(nm -D --defined-only --with-symbol-versions "$build/client-lib/liblockd.so" | awk '{sub("@@", "@", $3); print $3}' | sort))
[ -z "$gone" ] || fail "liblockd.so lacks $gone"
echo ok

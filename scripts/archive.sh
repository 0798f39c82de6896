#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Builds the binary archive from the working tree and prints its name. Installs the build dependencies. Run it on
# Debian 12: the libraries of later releases need a glibc that is too new. docs/adr/0069-binary-archive.md has the design.
#   scripts/archive.sh [DIRECTORY]   output directory; default build/archive
set -euo pipefail
[ $# -le 1 ] && [[ ${1:-} != -* ]] || {
	echo "usage: scripts/archive.sh [DIRECTORY]" >&2
	exit 64
}
output=$(realpath -m "${1:-$(dirname "$0")/../build/archive}")
cd "$(dirname "$0")/.."
# shellcheck source=scripts/release_build.bash
. scripts/release_build.bash
install_packages patchelf
glibc=2.34

version=$(cmake -P cmake/BuildVersion.cmake)
name=lockd-${version%+*}
stage=$(mktemp -d)
trap 'rm -rf "$stage"' EXIT
prefix=$stage/$name
private=$prefix/lib/lockd

install_lockd() {
	rm -rf "$build/docs" # The man pages of an earlier build have its date.
	build_target all
	DESTDIR=$stage logged cmake --install "$build"
	mv "$stage/usr/local" "$prefix"
	install -m 644 LICENSE "$prefix/share/doc/lockd"
	# Unpacking must not replace a configuration. The static library would need the development files of other libraries.
	rm -r "${prefix:?}/etc" "$prefix/lib/liblockd.a"
	# shellcheck disable=SC2016 # pkg-config expands the variable.
	sed -i '/\.private:/d; s/^Libs:/& -Wl,-rpath,${libdir}/' "$prefix/lib/pkgconfig/lockd.pc"
}

# Prints the files that the dynamic loader can load, except for the static lockctl-gate.
dynamic_files() {
	local file
	find "$prefix"/{bin,sbin,lib,libexec} -type f | sort | while read -r file; do
		[[ $(readelf --dynamic "$file" 2>/dev/null) != *'(NEEDED)'* ]] || echo "$file"
	done
}

# Copies the libraries that are not part of glibc, under new sonames such as libssl-lockd.so.3. Sets `renamed`, and
# adds their packages to `packages`.
bundle_libraries() {
	local soname path package
	mkdir "$private"
	while read -r soname; do
		# The loader may prefer a toolchain's copy of a library, so the path comes from the package.
		read -r package path < <(dpkg-query -S "*/$(gcc -print-multiarch)/$soname" | sed -n '1s/: / /p')
		[[ $package != libc6:* ]] || continue
		renamed[$soname]=${soname/.so/-lockd.so}
		packages+=("$package")
		install -m 644 "$path" "$private/${renamed[$soname]}"
		patchelf --set-soname "${renamed[$soname]}" "$private/${renamed[$soname]}"
	done < <(dynamic_files | LD_PRELOAD='' xargs -d '\n' ldd |
		awk '$2 == "=>" && $1 !~ /^liblockd/ {print $1}' | sort -u)
}

# link_privately FILE: makes the file load the bundled libraries.
link_privately() {
	local soname paths=() directory
	for soname in $(patchelf --print-needed "$1"); do
		if [ -n "${renamed[$soname]:-}" ]; then
			patchelf --replace-needed "$soname" "${renamed[$soname]}" "$1"
			directory=$private
		elif [[ $soname == liblockd.* ]]; then
			directory=$prefix/lib
		else
			continue
		fi
		paths+=("\$ORIGIN/$(realpath --relative-to "${1%/*}" "$directory")")
	done
	[ ${#paths[@]} -eq 0 ] || patchelf --set-rpath "$(printf '%s\n' "${paths[@]}" | sort -u | paste -s -d :)" "$1"
}

# check_glibc FILE
check_glibc() {
	local newest
	newest=$({ readelf --version-info "$1" && echo GLIBC_$glibc; } | grep -oE 'GLIBC_\w[0-9A-Z_.]*' | sort -V | tail -n 1)
	[ "$newest" = GLIBC_$glibc ] || {
		echo "$0: ${1#"$prefix"/} needs $newest, but the archive must run on glibc $glibc" >&2
		exit 1
	}
}

install_lockd
declare -A renamed
# These packages are linked statically (libc6 into lockctl-gate), or their headers contain code.
packages=(libc6 libprotobuf-c-dev libxxhash-dev libmd-dev libbsd-dev uthash-dev)
bundle_libraries
mapfile -t files < <(dynamic_files)
for file in "${files[@]}"; do
	link_privately "$file"
	check_glibc "$file"
done
mapfile -t packages < <(printf '%s\n' "${packages[@]}" | sort -u)
scripts/notices.sh "${packages[@]}" >"$private/NOTICE"
warn_if_outdated "${packages[@]}"

# The directories that lockd shares with other software in /usr/local have no entries. tar would reset their modes, and
# replace those that are symbolic links.
archive=$output/$name-linux-$(uname -m).tar.gz
mkdir -p "$output"
(cd "$stage" && find "$name" ! -type d -o -path '*/lockd' -o -path '*/lockd/*' | sort |
	tar -c -z -f "$archive" --no-recursion --numeric-owner --owner 0 --group 0 --mtime "@$SOURCE_DATE_EPOCH" \
		--mode go-w,a-s --format gnu -T -)
echo "$archive"

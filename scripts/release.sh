#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Builds the files of a release from the working tree into build/dist, with their checksums, and prints their names.
# It needs Debian 12, the tools of scripts/toolchain.sh, and either auditwheel or micromamba. It installs the rest.
set -euo pipefail
[ $# -eq 0 ] || {
	echo "usage: scripts/release.sh" >&2
	exit 64
}
cd "$(dirname "$0")/.."
command -v auditwheel >/dev/null || command -v micromamba >/dev/null || {
	echo "$0: Debian 12 has no auditwheel; install it with 'pipx install auditwheel', or install micromamba" >&2
	exit 77
}
command -v npm >/dev/null || {
	echo "$0: npm is not on PATH; scripts/toolchain.sh can install it" >&2
	exit 77
}
umask 022
rm -rf build/dist
mkdir -p build
work=$(mktemp -d "$PWD/build/dist.XXXXXX")
trap 'rm -rf "$work"' EXIT
dist=$work/dist
mkdir "$dist"

# quietly COMMAND...: prints the output only after a failure, and then exits.
quietly() {
	"$@" >"$work/log" 2>&1 || {
		tail -n 40 "$work/log" >&2
		echo "$0: this command failed: $*" >&2
		exit 1
	}
}

# The wheels are built from the source distribution. The native one has the notices of the libraries that it links
# statically: setuptools adds every file whose name begins with LICENSE.
build_python() {
	local python=(/usr/bin/python3 -m build --no-isolation) source=$work/python
	mkdir "$source" "$work/unpacked"
	tar -c --exclude=./build --exclude=./.git --exclude=./bench/out --exclude=./sdk/python/lockd/lib \
		--exclude=__pycache__ --exclude='*.egg-info' . | tar -x -C "$source"
	[[ $version != *+g* ]] || echo "${version#*+g}" >"$source/cmake/commit.txt"
	quietly "${python[@]}" --sdist --outdir "$dist" "$source"

	tar -x -f "$dist/lockd-$version.tar.gz" -C "$work/unpacked" --strip-components 1
	LOCKD_PURE_WHEEL=1 quietly "${python[@]}" --wheel --outdir "$dist" "$work/unpacked"
	scripts/notices.sh libprotobuf-c-dev libxxhash-dev libmd-dev libbsd-dev >"$work/unpacked/LICENSE-BUNDLED"
	LDFLAGS=-Wl,--as-needed,--build-id,--enable-new-dtags LOCKD_PURE_WHEEL=0 \
		quietly "${python[@]}" --wheel --outdir "$work/wheel" "$work/unpacked"
	command -v auditwheel >/dev/null ||
		quietly micromamba create -y -p "$work/conda" --override-channels -c conda-forge auditwheel patchelf
	# The wheel uses the system's OpenSSL, which receives security fixes.
	PATH=$work/conda/bin:$PATH quietly auditwheel repair --plat "manylinux_2_34_$(uname -m)" --only-plat \
		--exclude libssl.so.3 --exclude libcrypto.so.3 --wheel-dir "$dist" "$work"/wheel/*.whl
}

# `mvn install:install-file` and `mvn deploy:deploy-file` find the POM inside the jar.
build_java() {
	local sources=sdk/java/src/main/java jar=$dist/lockd-${version%+*} files
	mapfile -t files < <(find $sources -name '*.java' | sort)
	install -D -m 644 LICENSE "$work/licence/META-INF/LICENSE"
	install -D -m 644 sdk/java/pom.xml "$work/classes/META-INF/maven/lockd/lockd/pom.xml"
	quietly javac --release 17 -encoding UTF-8 -g -d "$work/classes" "${files[@]}"
	quietly javadoc --release 17 -encoding UTF-8 -d "$work/javadoc" "${files[@]}"
	quietly jar --create --file "$jar.jar" --module-version "${version%+*}" -C "$work/classes" . -C "$work/licence" .
	quietly jar --create --file "$jar-sources.jar" -C $sources . -C "$work/licence" .
	quietly jar --create --file "$jar-javadoc.jar" -C "$work/javadoc" . -C "$work/licence" .
}

# The name does not end in .tgz, because users install the Node.js package as lockd-*.tgz.
build_chart() {
	tar -c -z -f "$dist/lockd-${version%+*}-chart.tar.gz" --sort=name --owner=0 --group=0 \
		--transform 's,^containers/chart,lockd,;s,^LICENSE,lockd/&,' containers/chart LICENSE
}

echo "building the archive"
scripts/archive.sh "$dist" >/dev/null
echo "building the static lockctl"
scripts/static-lockctl.sh "$dist" >/dev/null
# shellcheck source=scripts/apt.bash
. scripts/apt.bash
install_packages python3-build python3-setuptools python3-wheel default-jdk-headless
version=$(cmake -P cmake/BuildVersion.cmake)
echo "building the Debian packages"
scripts/debian.sh >/dev/null
cp build/debian/*.deb "$dist"
echo "building the packages for Python, Java and Node.js"
build_python
build_java
quietly npm pack --offline --pack-destination "$dist" ./sdk/node
echo "building the Helm chart"
build_chart
echo "building the manual"
quietly scripts/site.sh
scripts/notices.sh mkdocs-material >build/site/NOTICE.txt
tar -c -z -f "$dist/lockd-${version%+*}-manual.tar.gz" --sort=name --owner=0 --group=0 -C build \
	--transform "s,^site,lockd-${version%+*}-manual," site

(cd "$dist" && sha256sum -- * >"$work/SHA256SUMS")
mv "$work/SHA256SUMS" "$dist"
mv "$dist" build/dist
printf '%s\n' build/dist/*

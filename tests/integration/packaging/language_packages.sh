#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# language_packages.sh DIST: checks the checksums of DIST, installs its packages for Python, Node.js and Java outside the
# checkout, and takes a lock with each from a cluster of its archive.
# shellcheck source=tests/integration/harness/test.bash
. "$(dirname "$0")/../harness/test.bash"
dist=$(realpath "${1:?usage: language_packages.sh DIST}") source=$(realpath "$(dirname "$0")/../../..")
folder=$(mktemp -d)
trap 'rm -rf "$folder"' EXIT
cd "$folder" || exit 1
unset LD_LIBRARY_PATH PYTHONPATH NODE_PATH CLASSPATH
export PIP_CONFIG_FILE=/dev/null PIP_NO_INDEX=1 PIP_NO_CACHE_DIR=1 PIP_DISABLE_PIP_VERSION_CHECK=1

expect_exit 0 env -C "$dist" sha256sum --check SHA256SUMS
files=("$dist"/*)
[ "$(wc -l <out)" -eq $((${#files[@]} - 1)) ] || fail "a file has no checksum"
expect_exit 0 tar -x -f "$dist"/lockd-*-linux-*.tar.gz
lockctl=$(echo "$folder"/lockd-*/bin/lockctl)
version=$("$lockctl" --version | awk 'NR == 1 {print $2}')
release=${version%+*}
expect_exit 0 tar -x -f "$dist/lockd-$release-manual.tar.gz"
expect_text "lockd-$release-manual/index.html" "lockd $release"
expect_text "lockd-$release-manual/NOTICE.txt" '^mkdocs-material '
mkdir chart
expect_exit 0 tar -x -f "$dist/lockd-$release-chart.tar.gz" -C chart
expect_text chart/lockd/Chart.yaml "^version: $release$"
expect_exit 0 diff -r --exclude LICENSE "$source/containers/chart" chart/lockd

takes_lock() {
	expect_exit 0 timeout "$patience" "$lockctl" dev -- "$@"
	expect_text out 'token [1-9][0-9]+$'
}
# example FILE LANGUAGE: prints the document's first example in that language.
example() { awk -v fence="\`\`\`$2" 'on && /^```/ {exit} on {print} $0 == fence {on = 1}' "$source/$1"; }

# Debian's setuptools works only with Debian's Python. The wheel is for any Python, and needs no other program.
example docs/PYTHON.md python >lock.py
echo "assert lockd.__version__ == '$version', lockd.__version__" >>lock.py
expect_exit 0 python3 -m venv wheel
expect_exit 0 env PATH=/nonexistent wheel/bin/pip install --find-links "$dist" lockd
expect_text out "py3-none-manylinux_2_34_$(uname -m).whl"
takes_lock wheel/bin/python lock.py
installed=$(echo wheel/lib/*/site-packages)
[ ! -e "$installed/lockd.libs" ] || fail "auditwheel has added libraries, for which the wheel has no notices"
for package in libprotobuf-c libxxhash libmd; do
	expect_text "$(find "$installed"/lockd-*.dist-info -name LICENSE-BUNDLED)" \
		"^======== /usr/share/doc/$package-dev/copyright$"
done
expect_exit 0 /usr/bin/python3 -m venv sdist
expect_exit 0 sdist/bin/pip install --find-links /usr/share/python-wheels --find-links "$dist" --no-binary lockd lockd
expect_exit 0 ls sdist/lib/*/site-packages/lockd/lib/liblockd.so.0
takes_lock sdist/bin/python lock.py

for platform in macosx_14_0_arm64 win_amd64 {musllinux_1_2,manylinux_2_28}_"$(uname -m)"; do
	expect_exit 0 wheel/bin/pip install --find-links "$dist" --platform "$platform" --no-deps --target "$platform" lockd
	expect_text out 'py3-none-any.whl'
done
expect_exit 0 diff -r --exclude __pycache__ --exclude lib "$installed/lockd" "$platform/lockd"
takes_lock env PYTHONPATH="$platform" python3 lock.py

mkdir node && echo '{}' >node/package.json && cp "$dist/lockd-$release.tgz" node
expect_exit 0 env -C node npm install --offline --no-audit --cache "$folder/npm" "./lockd-$release.tgz"
example sdk/node/README.md js >node/lock.mjs
takes_lock node node/lock.mjs

jar=$dist/lockd-$release.jar
example sdk/java/README.md java >Main.java
takes_lock java -cp "$jar" Main.java
takes_lock java --module-path "$jar" --add-modules lockd Main.java
for entry in .jar:META-INF/LICENSE -sources.jar:lockd/LockdClient.java -javadoc.jar:lockd/lockd/LockdClient.html; do
	expect_exit 0 jar --list --file "$dist/lockd-$release${entry%:*}"
	expect_text out "^${entry#*:}$"
done
plugin=(/usr/share/maven-repo/org/apache/maven/plugins/maven-install-plugin/*/*.jar)
if [ -e "${plugin[0]}" ] && command -v mvn >/dev/null; then
	cp -rs /usr/share/maven-repo repository
	expect_exit 0 mvn --batch-mode --offline -Dmaven.repo.local="$folder/repository" -Dfile="$jar" \
		"org.apache.maven.plugins:maven-install-plugin:$(basename "$(dirname "${plugin[-1]}")"):install-file"
	cmp "$jar" "repository/lockd/lockd/$release/lockd-$release.jar" || fail "Maven has not installed the jar"
else
	echo "skipped: mvn install:install-file, which needs Debian's Maven"
fi
echo ok

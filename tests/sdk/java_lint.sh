#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# java_lint.sh: checks all Java sources with javac and Checkstyle, and the package's comments with javadoc.
. "$(dirname "$0")/java.bash"
require javac javadoc checkstyle
folder=$(mktemp -d)
trap 'rm -rf "$folder"' EXIT
mapfile -t callers < <(find "$root/bench/load" "$root/examples" "$root/tests" -name '*.java')

strict_javac -d "$folder/module" "$java_sources/module-info.java" "$java_sources"/lockd/*.java || fail "javac"
strict_javac -d "$folder/callers" -cp "$folder/module" "${callers[@]}" || fail "javac"
javadoc -quiet -Xdoclint:all -Werror -encoding UTF-8 -d "$folder/html" -sourcepath "$java_sources" --module lockd ||
	fail "javadoc"
# Checkstyle 8 cannot parse module-info.java.
checkstyle -c "$root/sdk/java/checkstyle.xml" "$java_sources/lockd" "${callers[@]}" || fail "checkstyle"
echo ok

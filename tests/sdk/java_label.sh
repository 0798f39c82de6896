#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# java_label.sh BUILD: the Java package's default label names the program and the host, but no argument.
. "$(dirname "$0")/java.bash"
require java javac jar
bin=${1:?usage: java_label.sh BUILD}
build_programs "$bin" java
folder=$(mktemp -d) classes=$bin/tests/sdk/java java=(java "${jvm_options[@]}")
trap 'rm -rf "$folder"' EXIT
unset HOSTNAME COMPUTERNAME

# expect_program NAME COMMAND...
expect_program() {
	expect_exit 0 "${@:2}"
	expect_text "$folder/out" "^$1 \(pid [0-9]+ on $(uname -n)\)$"
}

jar="$folder/Program Files/my app.jar"
mkdir "${jar%/*}"
expect_exit 0 jar --create --file "$jar" --main-class LabelProgram -C "$classes" LabelProgram.class -C "$classes" lockd
expect_program 'my app.jar' "${java[@]}" -jar "$jar"
expect_program 'my app.jar' "${java[@]}" -jar "$jar" /secret.jar
expect_program LabelProgram "${java[@]}" -cp "$jar" LabelProgram /secret.jar

# macOS has the host's name neither in /proc nor in the environment.
without_proc=(unshare --map-root-user --mount sh -c 'mount -t tmpfs none /proc/sys/kernel && exec "$@"' -)
if "${without_proc[@]}" true 2>/dev/null; then
	expect_program LabelProgram "${without_proc[@]}" "${java[@]}" -cp "$jar" LabelProgram
else
	echo "skipped: the host's name without /proc, which needs namespaces"
fi
echo ok

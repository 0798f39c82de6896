# SPDX-License-Identifier: Apache-2.0
# Sourced by the tests of the Java package.
. "$(dirname "${BASH_SOURCE[0]}")/../web/election_examples.bash"
root=$(realpath "$(dirname "${BASH_SOURCE[0]}")/../..")
java_sources=$root/sdk/java/src/main/java
# These short runs do not repay the optimising compiler.
jvm_options=(-XX:TieredStopAtLevel=1 -XX:+UseSerialGC -XX:-UsePerfData)

strict_javac() { javac "${jvm_options[@]/#/-J}" --release 17 -encoding UTF-8 -Xlint:all -Werror "$@"; }

# run_suite CLASS ARGUMENT...: compiles the package and its tests into $folder, and runs one class.
# shellcheck disable=SC2154 # The caller sets $folder.
run_suite() {
	strict_javac -d "$folder/classes" "$java_sources"/lockd/*.java "$root"/tests/sdk/java/*.java || fail "javac"
	timeout 240 java "${jvm_options[@]}" -cp "$folder/classes" "$@" || fail "$1"
}

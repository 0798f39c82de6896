# SPDX-License-Identifier: Apache-2.0
# Sourced by the tests of the Java package.
. "$(dirname "${BASH_SOURCE[0]}")/../web/election_examples.bash"
root=$(realpath "$(dirname "${BASH_SOURCE[0]}")/../..")
# shellcheck disable=SC2034 # The caller reads it.
java_sources=$root/sdk/java/src/main/java
# These short runs do not repay the optimising compiler.
jvm_options=(-XX:TieredStopAtLevel=1 -XX:+UseSerialGC -XX:-UsePerfData)

run_javac() { javac "${jvm_options[@]/#/-J}" --release 17 -encoding UTF-8 "$@"; }
strict_javac() { run_javac -Xlint:all -Werror "$@"; }

# run_suite [JVM_OPTION...] CLASS ARGUMENT...: runs one class that build_programs has compiled.
# shellcheck disable=SC2154 # The caller sets $bin.
run_suite() { java "${jvm_options[@]}" -cp "$bin/tests/sdk/java" "$@" || fail "$*"; }

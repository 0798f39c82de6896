#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# java_faults.sh BUILD: the Java package without memory, threads or descriptors, and with faulty hooks.
. "$(dirname "$0")/java.bash"
require java javac prlimit
bin=${1:?usage: java_faults.sh BUILD}
build_programs "$bin" java
run_suite FaultTests
echo ok

#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# java_unit.sh BUILD: the Java package's tasks, interrupts and reentrant locks, on fake leases; and its clock.
. "$(dirname "$0")/java.bash"
require java javac
bin=${1:?usage: java_unit.sh BUILD}
build_programs "$bin" java
run_suite TaskTests
run_suite LockTests
run_suite ClockTests
echo ok

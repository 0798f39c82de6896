#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# java_unit.sh BUILD: the Java package's tasks, interrupts and reentrant locks, on fake leases; its clock; and
# its refusal of tokens in clear text.
. "$(dirname "$0")/java.bash"
require java javac
bin=${1:?usage: java_unit.sh BUILD}
build_programs "$bin" java
run_suite TaskTests
run_suite LockTests
run_suite ClockTests
for allowed in 0 1; do
	LOCKD_ALLOW_PLAINTEXT=$allowed run_suite PlaintextTests "$root/tests/conformance/plaintext_urls.txt"
done
echo ok

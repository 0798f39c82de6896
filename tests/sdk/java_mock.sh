#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# java_mock.sh BUILD: the Java package against scripted gateways, for responses that a real one cannot be made to give.
. "$(dirname "$0")/java.bash"
require java javac
bin=${1:?usage: java_mock.sh BUILD}
build_programs "$bin" java
run_suite MockTests
echo ok

#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# java_mock.sh: the Java package against scripted gateways, for responses that a real one cannot be made to give.
. "$(dirname "$0")/java.bash"
require java javac
folder=$(mktemp -d)
trap 'rm -rf "$folder"' EXIT
run_suite MockTests
echo ok

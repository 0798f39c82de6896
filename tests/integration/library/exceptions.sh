#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# exceptions.sh BUILD: runs exceptions.cpp with the shared and the static library, and with a static C++ runtime.
# shellcheck source=tests/integration/harness/test.bash
. "$(dirname "$0")/../harness/test.bash"
cluster_begin "$1" 1
node_start 1
cluster_wait_leader >/dev/null || fail "no leader"
expect_exit 0 "$bin/tests/integration/exceptions-shared"
expect_exit 0 "$bin/tests/integration/exceptions-static"
if grep -q '^LOCKD_SANITIZE:STRING=$' "$bin/CMakeCache.txt"; then
	expect_exit 0 "$bin/tests/integration/exceptions-own-unwinder"
fi
# A group with a localized symbol breaks programs that have C code of their own compiled with -fexceptions.
expect_exit 0 readelf --section-groups "$bin/client-lib/liblockd.a"
! grep COMDAT "$folder/out" || fail "the static library has a section group"
echo ok

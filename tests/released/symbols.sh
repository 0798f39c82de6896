#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# symbols.sh BUILD: the library has every symbol version that a program gets when it is linked with the latest release.
. "$(dirname "$0")/release.bash"
cluster_begin "$(realpath "$1")" 0
use_programs
cd "$folder" || exit 1

symbols() { nm -D --defined-only --with-symbol-versions "$1/client-lib/liblockd.so.0" | sed 's/.* //'; }
symbols "$old" | sed -n 's/@@/@/p' >released
expect_text released '^lockd_run@'
! grep -vxFf <(symbols "$bin" | sed 's/@@/@/') released || fail "the library has lost these symbols"
echo ok

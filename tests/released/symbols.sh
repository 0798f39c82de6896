#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# symbols.sh BUILD VERSION: the library has every symbol version of the release. A new program does not start with the
# release's library if it calls a function whose input struct has grown, because old libraries ignore unknown members.
. "$(dirname "$0")/release.bash"
cluster_begin "$(realpath "$1")" 0
use_release "$2"
unpack old
cd "$folder" || exit 1

symbols() { nm -D --defined-only --with-symbol-versions "$1/client-lib/liblockd.so.0" | sed 's/.* //; s/@@/@/'; }
symbols "$old" >released
expect_text released '^lockd_run@'
! grep -vxFf <(symbols "$bin") released || fail "the library has lost these symbols"
! release_has struct_checks || exit 0 # Its library refuses unknown members itself.

for function in lockd_{run,lead,open_with,lease_update,lease_update_async}; do
	echo "void $function(void); void (*used)(void) = $function; int main(void) { return 0; }" >program.c
	expect_exit 0 cc program.c "$bin/client-lib/liblockd.so" -o program
	LD_LIBRARY_PATH=$bin/client-lib expect_exit 0 ./program
	LD_LIBRARY_PATH=$old/client-lib expect_exit 1 ./program
	expect_text err "version .LOCKD_0.17' not found"
done

export PYTHONPATH=$released/../../sdk/python
LD_LIBRARY_PATH=$bin/client-lib expect_exit 0 python3 -B -c 'import lockd'
LD_LIBRARY_PATH=$old/client-lib expect_exit 1 python3 -B -c 'import lockd'
expect_text err 'ImportError: .*upgrade liblockd0'
echo ok

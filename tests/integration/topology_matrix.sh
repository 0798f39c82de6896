#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# topology_matrix.sh BUILD [SETUP…]: runs all tests of lock features in each set-up of topology_setup.bash, or in the
# given ones.
set -u
. "$(dirname "$0")/../harness/unknown_commands.bash"
build=$1
shift
[ $# -gt 0 ] || set -- single groups moving
tests=$(cd "$(dirname "$0")/.." && grep -l '^setup_begin ' -- */*.sh integration/*/*.sh |
	sed -E 's/\.sh$//; s|/(.*/)?|.|' | paste -sd '|')
status=0
for setup; do
	echo "== set-up: $setup"
	TEST_SETUP=$setup ctest --test-dir "$build" --output-on-failure --no-tests=error -j 3 -R "^($tests)\$" || status=1
done
exit $status

#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# moves.sh PROGRAM: checks that the protocol has no violation within the default bounds, and that omitting each rule
# causes the violation that README.md lists.
set -uo pipefail
. "$(dirname "$0")/../harness/unknown_commands.bash"
found=$("$1")
status=$?
echo "$found"
diff <(sed -nE 's/^without ([a-z-]+): (.*)/\1: \2/p' <<<"$found") \
	<(sed -nE 's/^\| [0-9]+ \|.* \| `([a-z-]+)` \| \*([a-z ]+)\*.*/\1: \2/p' "$(dirname "$0")/README.md") || {
	echo "^ what the search finds, and what README.md says"
	status=1
}
exit $status

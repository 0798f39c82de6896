#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# calls.sh ROOT OBJECT…: the exported functions that the simulator's object files do not call must be exactly those of
# library/omitted_calls.txt, and each needs a reason.
set -euo pipefail
root=${1:?usage: calls.sh ROOT OBJECT…}
shift
export LC_ALL=C

exported=$(grep -o 'lockd_[a-z0-9_]*;' "$root/client-lib/liblockd.map" | tr -d ';' | sort -u)
called=$(nm --undefined-only "$@" | awk '{print $2}' | sort -u)
explained=$(awk '!/^#/ && NF > 1 {print $1}' "$root/tests/sim/library/omitted_calls.txt" | sort)

diff <(echo "$explained") <(comm -23 <(echo "$exported") <(echo "$called")) || {
	echo "Let the programs call the functions marked '>', or give a reason in omitted_calls.txt. Remove those marked '<'."
	exit 1
}
echo "$(wc -l <<<"$explained") of $(wc -l <<<"$exported") exported functions are not called"

#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# sample.sh BUILD: the cells of matrix.sh that leave holders several seconds to spare, and that need no compiler.
set -euo pipefail
prefix=$(mktemp -d)
trap 'rm -rf "$prefix"' EXIT
cmake --install "${1:?usage: sample.sh BUILD}" --prefix "$prefix" >/dev/null
"$(dirname "$0")/matrix.sh" --holders 1 --ways '^(lockctl|tunnel|postgresql|hot-standby|python|redis)' "$prefix" \
	leader_crashes leader_stops gateway_crashes

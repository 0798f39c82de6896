#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# lockctl.sh LOCKCTL: holders that are candidates of an election; see ../ways.bash.
set -eu
work='trap "echo stopped $0; exit" TERM; echo "held $0"; sleep infinity & wait'
while read -ra line; do
	if [ ${#line[@]} -gt 0 ]; then
		"$1" campaign "${line[0]}" host --endpoints "${line[@]:1}" -- sh -c "$work" "${line[0]}" &
	else
		jobs -pr | xargs -r kill || true # A holder may just have ended.
	fi
done

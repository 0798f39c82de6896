#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# slewed_clock.sh BUILD: a time daemon that speeds up the leader's clock shortens neither a lease nor a cooldown.
. "$(dirname "$0")/../harness/test.bash"
cluster_begin "$(realpath "$1")" 1
node_under=(env "LD_PRELOAD=$bin/tests/integration/libshifted_clock.so" CLOCK_SLEW_PERCENT=50)
node_start 1 || fail "the node does not start"
eventually "$lockctl" lock ready -- true || fail "the node does not serve"

uptime_ms() { awk '{ printf "%d\n", $1 * 1000 }' /proc/uptime; }

# blocks_for MS NAME COMMAND...: the lock is not granted within this time of the command's start.
blocks_for() {
	local began took
	began=$(uptime_ms)
	expect_exit 0 "${@:3}"
	eventually "$lockctl" lock "$2" --try -- true 2>/dev/null || fail "$2 is never free"
	took=$(($(uptime_ms) - began + 10)) # the resolution of /proc/uptime
	[ $took -ge "$1" ] || fail "$2 was granted after $took ms instead of $1"
}
blocks_for 4000 leased "$lockctl" lease acquire leased --ttl 4s
blocks_for 3000 cooling "$lockctl" lock cooling --once-per 3s -- true

#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# stored_swap.sh BUILD: release 0.4.0 did not record which spare had replaced a voter. lockctl reports such a swap, and
# the commands that it names undo it.
#
# 0.4.0-swap.tar.xz has the data directories of four killed nodes. Node 3 was killed first, and spare 4 has replaced it.
# The file `token` has the fencing token of the lease `held`.
. "$(dirname "$0")/release.bash"
. "$(dirname "$0")/../integration/harness/swaps.bash"
cluster_begin "$1" 4
release=0.4.0-swap unpack node{1..4} token

for i in 1 2 3 4; do node_start $i; done
await_roles "1:voter 2:voter 3:replaced 4:voter"
await_health "^warning: a spare has replaced node 3 as a voter, and the leader cannot swap them back"
eventually states_agree 4 || fail "the states differ"

expect_exit 0 lockctl cluster promote 3
expect_text "$folder/err" "a spare had replaced node 3 .* 1, 2, 3 and 4; .* for the former spare"
for verb in demote spare; do eventually lockctl cluster $verb 4 || fail "cluster $verb 4 fails"; done
await_roles "1:voter 2:voter 3:voter 4:spare"
expect_exit 0 lockctl lease renew held "$(<"$folder/token")"
echo ok

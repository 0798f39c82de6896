#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# tls_wrong_clock.sh BUILD SOURCE: after a power failure, the first node boots with a clock that is behind, and rejects
# the clients' certificates. Campaigns outlast that, also if they know no other node. A revocation ends them although
# only one node reports it.
. "$(dirname "$0")/../harness/test.bash"
export LOCKD_CONF_FIRST_RULE='anybody all'
source=$(realpath "$2")
cluster_begin "$(realpath "$1")" 3
cd "$folder" || exit 1
secured_write_files 127.0.0.1 127.0.0.2 127.0.0.3
node_under=(env "LD_PRELOAD=$bin/tests/integration/libshifted_clock.so" CLOCK_SHIFT_S=$((-30 * 86400)))
node_start 3 || fail "node 3 does not start"
node_under=()

cause='rejected our certificate, although it has not expired; check the clocks'
python=(env "PYTHONPATH=$source/sdk/python" "LD_LIBRARY_PATH=$bin/client-lib" python3 -Bc)
declare -A pid
"$lockctl" campaign all a --forever --ttl 3s --timeout 1s -- sleep 600 2>all.log &
pid[all]=$!
"$lockctl" --endpoints "127.0.0.1:${client_port[3]}" campaign one a --forever --timeout 1s -- sleep 600 2>one.log &
pid[one]=$!
"${python[@]}" 'import lockd; lockd.Client().lead("python", lambda guard: guard.wait_stop())' 2>python.log &
pid[python]=$!
for name in "${!pid[@]}"; do
	eventually grep -q 'rejected our certificate' "$name.log" || fail "no rejection: $(cat "$name.log")"
done
expect_exit 69 "$lockctl" lock limited --wait 2s -- true
expect_text err "$cause"
expect_exit 1 "${python[@]}" 'import lockd; lockd.Client().lock("limited", timeout=2).__enter__()'
expect_text err "lockd.errors.*$cause"
for name in "${!pid[@]}"; do ! has_ended "${pid[$name]}" || fail "$name has ended: $(cat "$name.log")"; done

node_kill 3
for i in 1 2 3; do node_start $i || fail "node $i does not start"; done
for name in "${!pid[@]}"; do eventually "$lockctl" leader "$name" || fail "no leader: $(cat "$name.log")"; done
kill "${pid[one]}" "${pid[python]}"

for i in 1 2 3; do node_kill $i; done
expect_exit 0 "$lockctl" cert revoke user:app --dir "$ca_directory"
node_start 3 --tls-crl "$ca_directory/ca.crl" || fail "node 3 does not start"
eventually has_ended "${pid[all]}" || fail "the revocation does not end the campaign: $(cat all.log)"
expect_text all.log 'which has been revoked'
echo ok

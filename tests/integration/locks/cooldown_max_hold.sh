#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# cooldown_max_hold.sh BUILD: a cooldown counts the downtime of a restart, and max-hold starts when all names are held.
# shellcheck source=tests/integration/harness/test.bash
. "$(dirname "$0")/../harness/test.bash"
cluster_begin "$1" 1
node_start 1 --groups 2
eventually "$lockctl" cluster move a --to 1 || fail "no cluster"
expect_exit 0 "$lockctl" cluster move z --to 2

left_ms() { "$lockctl" why nightly --json | jq -e '[.. | .rest_left_ms? | numbers][0]'; }
expect_exit 64 "$lockctl" lock nightly --once-per 31d -- true
expect_text "$folder/err" 'out of range.*less than 31d'
expect_exit 0 "$lockctl" lock monthly --once-per 30d23h --delay 30d --max-hold 30d -- true
expect_exit 0 "$lockctl" why monthly --json
jq -e '.rest_ms > 30 * 86400000' "$folder/out" >/dev/null || fail "the cooldown is too short: $(cat "$folder/out")"
expect_exit 64 "$lockctl" lock nightly --no-cooldown-on-failure -- true
expect_text "$folder/err" 'requires --once-per'
expect_exit 1 "$lockctl" revoke user:alice
expect_text "$folder/err" 'lockctl cert revoke'
mapfile -t names < <(printf '%0512d\n' {1..8})
expect_exit 0 "$lockctl" lock "${names[@]}" -- true
expect_exit 64 "$lockctl" lock "${names[@]}" x -- true
expect_text "$folder/err" 'too long together: 4097 bytes; the maximum is 4096'
began=$(now_ms)
expect_exit 0 "$lockctl" lock nightly --once-per 1h -- true
sleep 0.5
before=$(left_ms) || fail "no cooldown"
node_kill 1
sleep 3
node_start 1 --groups 2
eventually left_ms || fail "no cooldown after the restart"
after=$(left_ms)
[ $((before - after)) -ge 2000 ] || fail "the downtime is not counted: $before ms before, $after ms after"
[ $((3600000 - after)) -le $(($(now_ms) - began + 20)) ] || fail "the cooldown runs too fast: $after ms are left"

# The release of a failed job outlasts --timeout, so that no expiry starts the lock-delay.
"$lockctl" lock retried --once-per 1h --lock-delay 1h --ttl 10m --no-cooldown-on-failure -- \
	sh -c "touch '$folder/started'; until [ -e '$folder/fail' ]; do sleep 0.05; done; exit 1" &
job=$!
eventually test -e "$folder/started" || fail "the job does not start"
node_kill 1
touch "$folder/fail"
sleep 7
node_start 1 --groups 2
wait $job
eventually "$lockctl" lock retried --try -- true || fail "the failed job cannot be retried"

# The request holds `a` for longer than the rule allows while it waits for `z` in the other group.
expect_exit 0 "$lockctl" rule set anybody all
expect_exit 0 "$lockctl" rule set anybody all a --max-hold 2s
expect_exit 0 "$lockctl" lock z --once-per 3s -- true
expect_exit 79 "$lockctl" lock a z -- sh -c "sleep 0.5; touch '$folder/ran'; exec sleep 30"
[ -e "$folder/ran" ] || fail "max-hold ran while the request was waiting"
echo ok

# SPDX-License-Identifier: Apache-2.0
# Sourced by matrix.sh. Each function disturb_NAME is a disturbance. It must restart or thaw the processes that it has
# stopped, and the caller removes its packet filters. It finds the nodes in $leader, $follower and $other_follower.
# Machine 4 has the gateways that the holders try first.
# shellcheck disable=SC2034,SC2154 # The variables are shared with matrix.sh.

# A disturbance lasts 10 s, by which time every holder that cannot renew has been told to stop. The Redis client of the
# manual waits 10 s for a silent gateway, so it needs a longer TTL there. Its TTL is the length of the disturbance.
declare -A lengths_s=([gateway_freezes]=20 [gateway_loses_power]=20 [clients_connections_forgotten]=20)
persist() { sleep "$length_s"; }

disturb_nothing() { persist; }

disturb_leader_stops() { end TERM "$leader"; persist; restart_leader; }
disturb_leader_crashes() { end KILL "$leader"; persist; restart_leader; }
disturb_leader_loses_power() { unplug "$leader"; end KILL "$leader"; persist; heal; restart_leader; }
disturb_leader_freezes() { pause "$leader" "$length_s"; expect_election; }
disturb_leader_pauses_2s() { pause "$leader" 2; sleep 8; }
disturb_follower_loses_power() { unplug "$follower"; end KILL "$follower"; persist; heal; start_node "$follower"; }

disturb_leader_cut_from_followers() { drop_between "$leader" "$follower $other_follower"; persist; expect_election; }
disturb_leader_cut_from_clients() { drop_between "$leader" '4 5 6 9'; persist; }
disturb_leader_link_loses_40_percent() { drop_between "$leader" '4 5 9' 'numgen random mod 100 < 40'; persist; }
disturb_leader_link_passes_only_tcp_handshakes() {
	drop_between "$leader" '4 5 9' 'tcp flags & syn == 0'
	in_site 9 timeout 5 bash -c ": <>/dev/tcp/10.0.0.$leader/7600" || fail "the TCP handshake does not pass"
	persist
}

# A connection is in the set from its SYN until HELLO_REPLY, which is the node's first short segment with data.
disturb_leader_link_passes_only_greetings() {
	local to="oifname site$leader ip saddr { 10.0.0.4, 10.0.0.5, 10.0.0.9 }"
	local from="iifname site$leader ip daddr { 10.0.0.4, 10.0.0.5, 10.0.0.9 }"
	filter "$to tcp flags syn add @passing { ip saddr . tcp sport }" \
		"$to ip saddr . tcp sport != @passing counter drop" \
		"$from ip daddr . tcp dport != @passing counter drop" \
		"$from tcp flags psh ip length < 500 delete @passing { ip daddr . tcp dport }"
	in_site 9 "${python[@]}" "$here/crowd.py" probe "10.0.0.$leader" &
	persist
	wait $! || fail "the link does not pass exactly the greeting"
}

disturb_clients_offline_3s() { outage 8 9; }
disturb_gateways_offline_3s() { outage 4 5; }
disturb_balancer_offline_3s() { outage 6; }

disturb_clients_connections_forgotten() { forget 8; forget 9; persist; }
disturb_gateways_connections_forgotten() { forget 4; forget 5; persist; }
disturb_balancer_connections_forgotten() { forget 6; persist; }
disturb_leader_connections_forgotten() { forget "$leader"; persist; }

# The followers need their connections to each other only in an election.
disturb_follower_connections_forgotten_then_leader_crashes() {
	forget "$follower" dst "10.0.0.$other_follower"
	forget "$other_follower" dst "10.0.0.$follower"
	sleep 12
	disturb_leader_crashes
}

disturb_gateway_stops() { end TERM 4; persist; start_gateways 4; }
disturb_gateway_crashes() { end KILL 4; persist; start_gateways 4; }
disturb_gateway_loses_power() { unplug 4; end KILL 4; persist; heal; start_gateways 4; }
disturb_gateway_freezes() { pause 4 "$length_s"; }
disturb_gateway_cut_from_nodes() { drop_between 4 '1 2 3'; persist; }

leader_and_term() {
	"$lockctl" status --json |
		jq -er '[.nodes[] | select(.role == "leader")] | max_by(.term) // empty | "\(.node) \(.term)"'
}

find_roles() {
	read -r leader term < <(leader_and_term) || fail "the cluster has no leader"
	follower=$((leader % 3 + 1)) other_follower=$(((leader + 1) % 3 + 1))
}

term_has_changed() { [ "$(leader_and_term | cut -d ' ' -f 2)" -gt "$term" ]; }
expect_election() { eventually term_has_changed || fail "no other leader was elected"; }
restart_leader() { start_node "$leader"; expect_election; }

# end SIGNAL MACHINE: ends the node or the gateways.
# shellcheck disable=SC2086 # A machine can have several processes.
end() {
	{ kill "-$1" ${pids[$2]} && { wait ${pids[$2]} || true; }; } 2>/dev/null || fail "nothing runs on machine $2"
}

# pause MACHINE SECONDS
# shellcheck disable=SC2086
pause() { freeze ${pids[$1]}; sleep "$2"; thaw ${pids[$1]}; }

# filter RULE…: adds rules of nftables to the bridge, so neither end sees an error. Rules that drop need a counter.
filter() {
	filtering=yes
	nft -f - <<-END || fail "cannot add the rules"
		table bridge faults {
			set passing { type ipv4_addr . inet_service; flags dynamic; }
			chain forward { type filter hook forward priority 0
				$(printf '%s\n' "$@")
			}
		}
	END
}

heal() {
	[ -n "${filtering:-}" ] || return 0
	nft list table bridge faults | grep -q 'counter packets [1-9]' || fail "no packet was dropped"
	nft delete table bridge faults || fail "cannot remove the rules"
	filtering=''
}

# drop_between MACHINE 'MACHINE…' [CONDITION]: drops packets in both directions.
drop_between() {
	local others="{ 10.0.0.${2// /, 10.0.0.} }"
	filter "oifname site$1 ip saddr $others ${3:-} counter drop" "iifname site$1 ip daddr $others ${3:-} counter drop"
}

unplug() {
	local ports
	ports="{ $(printf 'site%s, ' "$@")}"
	filter "iifname $ports counter drop" "oifname $ports counter drop"
}

outage() { unplug "$@"; sleep 3; heal; sleep 7; }

# forget MACHINE [FILTER OF ss…]: drops the packets of the connections that the machine has opened. New ones work.
forget() {
	local tuples
	tuples=$(connections "$1" sport ge :32768 "${@:2}" | sed 's/[: ]/ . /g' | paste -sd ,)
	[ -z "$tuples" ] || filter "ip saddr . tcp sport . ip daddr . tcp dport { $tuples } counter drop" \
		"ip daddr . tcp dport . ip saddr . tcp sport { $tuples } counter drop"
	filtering=yes # `heal` fails if no call has found a connection.
}

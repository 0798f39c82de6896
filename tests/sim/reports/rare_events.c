/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/sim/reports/rare_events.h"

#define MOVES "unrestricted,programs=0,crash_on_move_ppm=100000,added,more_groups,move_every=50000,switchovers"
#define OUTAGES "unrestricted,programs=0,outage,move_every=100000,copies,readers=2,value_bytes"
#define SWAPS "calm,programs=0,clients=2,dead_voters,spare_after,groups=2,move_every=0"
#define MANY_SWAPS "unrestricted,programs=0,groups=0,clients=2,dead_voters,spare_after=1000000,spares=2"
#define SLOW_NODES "calm,programs=0,groups=0,clients=2,slow_under_load"
#define STOPS "calm,programs=0,groups=0,stop_drills"
#define SILENT "covered,silent_failures,groups=0,clients=0"
#define SITES "covered,sites,leases,groups=0,clients=0"

#define EVENT(counter, ...) {.name = #counter, .offset = offsetof(struct totals, counter), .switches = __VA_ARGS__}

const struct rare_event rare_events[] = {
	EVENT(deaths_at_aim, MOVES),
	EVENT(deaths_at_grow, MOVES),
	EVENT(deaths_at_begin, MOVES),
	EVENT(deaths_at_prepare, MOVES),
	EVENT(deaths_at_depart, MOVES),
	EVENT(deaths_at_parcel, MOVES),
	EVENT(deaths_at_discard, MOVES),
	EVENT(deaths_at_end, MOVES),
	EVENT(moves_concurrent, MOVES),
	EVENT(snapshots_with_parcels, MOVES),
	EVENT(restores_in_moves, MOVES),
	EVENT(recovered_from_chunks, MOVES),
	EVENT(recovered_empty, MOVES),
	EVENT(switchovers_moved, MOVES),
	EVENT(moves_in_parcels, OUTAGES),
	EVENT(outages_of_sources, OUTAGES),
	EVENT(outages_of_targets, OUTAGES),
	EVENT(moves_in_outages, OUTAGES),
	EVENT(declined_by_quorum, OUTAGES),
	EVENT(reads_of_bystanders, OUTAGES),
	EVENT(snapshots_of_bystanders, OUTAGES),
	EVENT(voters_replaced_in_groups, SWAPS),
	EVENT(voters_restored_in_groups, SWAPS),
	EVENT(swaps_demanded, SWAPS),
	EVENT(swaps_forbidden, SWAPS),
	EVENT(swap_backs_delayed, SWAPS),
	EVENT(roles_awaited, SWAPS),
	EVENT(swaps_adopted, MANY_SWAPS, .seconds = "30"),
	EVENT(swaps_outlasting_changes, MANY_SWAPS, .seconds = "30"),
	EVENT(replaced_voters_promoted, MANY_SWAPS, .seconds = "30"),
	EVENT(substitutes_replaced, MANY_SWAPS, .seconds = "30"),
	EVENT(handovers_bounded, SLOW_NODES),
	EVENT(handovers_repeated, SLOW_NODES),
	EVENT(handovers_after_stalls, SLOW_NODES),
	EVENT(handovers_among_slow_nodes, SLOW_NODES),
	EVENT(stops_approved, STOPS),
	EVENT(stops_refused, STOPS),
	EVENT(snapshots_slowed, STOPS),
	EVENT(site_links_silent, SITES),
	EVENT(site_links_one_way, SITES),
	EVENT(site_links_rejecting, SITES),
	EVENT(site_links_of_clients, SITES),
	EVENT(site_links_to_one_node, SITES),
	EVENT(gateway_renewals, SITES),
	EVENT(nodes_frozen, SILENT),
	EVENT(nodes_powered_off, SILENT),
	EVENT(links_tcp_only, SILENT),
	EVENT(links_greetings_only, SILENT),
	EVENT(links_lossy, SILENT),
	EVENT(sites_lost, "calm,programs=0,groups=0,clients=2,dead_voters,spare_after,voters=5"),
	EVENT(declined_by_request, "calm,programs=0,terms,groups=2,move_every=50000,locks=10,chaos=3000000"),
	EVENT(stalled_renewals, "covered,disturbances,leases,once=0,groups=0,clients=0,locks=10,disturb_every=1000000"),
	EVENT(slow_leader_checks, "covered,slow_leader,groups=0"),
	EVENT(groups_checked_across_links, "covered,leader_links,groups=2"),
	EVENT(expiries_inherited, "unrestricted,programs=0,groups=0,client_crash_ppm=20000,transfer_every"),
	{0},
};

bool rare_events_include(size_t offset) {
	const struct rare_event *event = rare_events;

	while (event->name && event->offset != offset)
		event++;
	return event->name != NULL;
}

bool rare_event_has_occurred(const struct rare_event *event, const struct totals *totals) {
	return *(const uint64_t *)((const char *)totals + event->offset) > 0;
}

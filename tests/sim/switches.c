/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/sim/switches.h"

#include "api/limits.h"
#include "lockd/state/state.h"
#include "tests/sim/plan.h"

enum { MS = 1000, SECOND = 1000 * MS };

#define SWITCH(field, ...)                                                                                             \
	{ #field, offsetof(struct plan, field), sizeof((struct plan){0}.field), __VA_ARGS__ }
#define SIZE(field, percent, min, max) SWITCH(field, SWITCH_SIZE, LEVELS_ALL, percent, min, max, NULL)
#define FEATURE(field, ...) SWITCH(field, SWITCH_FEATURE, LEVELS_ALL, __VA_ARGS__)
#define FAULT(field, ...) SWITCH(field, SWITCH_FAULT, LEVEL_UNRESTRICTED, __VA_ARGS__)
#define CLIENT_FAULT(field, ...) SWITCH(field, SWITCH_FAULT, LEVELS_ALL, __VA_ARGS__, "clients")
#define TIMED_FAULT(field, levels, percent) SWITCH(field, SWITCH_TIMED_FAULT, levels, percent, 1, 1, NULL)

const struct plan_switch switches[] = {
	SIZE(chaos, 100, 3 * SECOND, 16 * SECOND),
	SIZE(voters, 30, 1, 7),
	SIZE(spares, 100, 1, 3),
	SIZE(locks, 100, 1, SIM_LOCKS_MAX),
	SIZE(value_bytes, 10, LIMIT_VALUE_BYTES_MAX / 2, LIMIT_VALUE_BYTES_MAX),
	SIZE(timing.heartbeat, 100, 50 * MS, 100 * MS),
	SIZE(timing.election_min, 40, 400 * MS, SECOND),
	SIZE(timing.stagger, 100, 2 * MS, 30 * MS),
	SIZE(extra_ttl_ms, 50, 100, 1500),
	SIZE(ttl_spread_ms, 50, 500, 500),
	SIZE(client_tick, 100, 30 * MS, 150 * MS),
	SIZE(hold_mean, 100, 5 * MS, SECOND),
	SIZE(read_ppm, 90, 50000, 500000),
	SIZE(latency_min, 100, 30, MS),
	SIZE(latency_mean, 100, 100, 15 * MS),
	SIZE(site_latency, 100, MS, 25 * MS),
	SIZE(site_shift, 67, 1, SIM_SITES - 1),
	SIZE(save_min, 100, 20, 500),
	SIZE(save_mean, 100, 200, 30 * MS),
	SIZE(batch_delay, 50, 100, 3 * MS),
	SIZE(batch_max, 100, 1, 64),
	SIZE(checkpoint_entries, 90, 8, 200),
	SIZE(trailing_entries, 85, 1, 60),
	SIZE(checkpoint_rows, 50, 1, 10),
	SIZE(append_entries, 40, 1, 4),
	SIZE(held_rows, 60, 1, 2),
	SIZE(read_work, 40, 1, 600),
	SIZE(state_hash_interval, 100, 4, 64),
	SIZE(lazy_trim_ppm, 50, 500000, 500000),
	SIZE(reorder_delay, 100, 10 * MS, 300 * MS),
	SIZE(stall, 100, 50 * MS, 900 * MS),
	SIZE(crash_for, 100, 50 * MS, 3 * SECOND),
	SIZE(cut_for, 100, 200 * MS, 3 * SECOND),
	SIZE(pause_for, 100, 100 * MS, 2 * SECOND),
	SIZE(full_for, 100, 50 * MS, SECOND),
	SIZE(disturb_every, 100, SECOND, 8 * SECOND),
	SIZE(stays_settled, 5, 1, 1),

	FEATURE(groups, 40, 2, 3, NULL),
	FEATURE(more_groups, 20, 1, SIM_GROUPS_MAX - 3, "groups"),
	FEATURE(move_every, 70, 50 * MS, 3 * SECOND, "groups"),
	FEATURE(added, 40, 1, SIM_GROUPS_MAX - 1, "move_every"),
	FEATURE(copies, 20, 1, 1, "move_every"),
	FEATURE(recover_ppm, 20, 25000, 25000, "move_every"),
	FEATURE(spare_after, 20, SECOND, 4 * SECOND, NULL),
	FEATURE(change_every, 35, 500 * MS, 10 * SECOND, NULL),
	FEATURE(transfer_every, 50, 700 * MS, 8 * SECOND, NULL),
	FEATURE(priorities, 40, 1, 1, NULL),
	FEATURE(leader_lease, 75, 1, 1, NULL),
	FEATURE(backup_every, 25, 200 * MS, 2 * SECOND, NULL),
	FEATURE(rules_every, 25, 200 * MS, 3 * SECOND, NULL),
	FEATURE(versions_behind, 25, 1, STATE_MACHINE_VERSION_MAX - 1, NULL),
	FEATURE(readers, 50, 1, SIM_READERS_MAX, NULL),
	FEATURE(programs, 35, 2, 3, NULL),
	FEATURE(leases, 60, 1, 1, "programs"),
	FEATURE(once, 30, 1, 1, "leases"),
	FEATURE(modes, 40, 1, 1, "leases"),
	FEATURE(nowait, 40, 1, 1, "programs"),
	FEATURE(orders, 50, 1, 1, "programs"),
	FEATURE(handovers, 40, 1, 1, "programs"),
	FEATURE(bursts, 15, 1, 1, "programs"),
	FEATURE(clients, 20, 2, SIM_CLIENTS_MAX, NULL),
	FEATURE(older_clients, 25, 1, 2, "clients"),
	FEATURE(gives_up, 25, 1, 1, "clients"),
	FEATURE(terms, 60, 1, 1, "clients"),
	FEATURE(switchovers, 50, 1, 1, "terms"),

	SWITCH(drift_ppm_real, SWITCH_FAULT, LEVELS_ALL, 50, 10000, 100000, NULL),
	SWITCH(duplicate_ppm, SWITCH_FAULT, LEVELS_ALL, 30, 10000, 300000, NULL),
	FAULT(loss_ppm, 60, 2000, 300000, NULL),
	FAULT(reorder_ppm, 40, 10000, 300000, NULL),
	FAULT(stall_ppm, 40, 1000, 20000, NULL),
	FAULT(checkpoint_failure_ppm, 40, 200000, 200000, NULL),
	FAULT(pending_requests, 15, 2, 8, NULL),
	FAULT(founding_chaos, 15, 1, 1, NULL),
	FAULT(crash_every, 45, 700 * MS, 15 * SECOND, NULL),
	FAULT(crash_on_save_ppm, 40, 10000, 150000, NULL),
	FAULT(crash_on_move_ppm, 40, 10000, 100000, "move_every"),
	FAULT(crash_on_ack_ppm, 40, 1000, 30000, "clients"),
	FAULT(cut_every, 45, 700 * MS, 8 * SECOND, NULL),
	FAULT(pause_every, 35, SECOND, 10 * SECOND, NULL),
	FAULT(suspend_every, 35, 2 * SECOND, 15 * SECOND, NULL),
	FAULT(full_every, 35, SECOND, 12 * SECOND, NULL),
	FAULT(slow_every, 35, 2 * SECOND, 15 * SECOND, NULL),
	FAULT(fail_every, 35, 3 * SECOND, 20 * SECOND, NULL),
	FAULT(stop_every, 45, SECOND, 15 * SECOND, NULL),
	FAULT(strand_every, 45, 1500 * MS, 8 * SECOND, NULL),
	FAULT(desert_every, 45, 3 * SECOND, 12 * SECOND, "clients"),
	FAULT(damage_every, 25, 500 * MS, 4 * SECOND, NULL),
	FAULT(old_copy_every, 25, 500 * MS, 3 * SECOND, NULL),
	FAULT(duplicate_nodes, 50, 1, 1, NULL),
	FAULT(outage, 25, 1, 1, "move_every"),
	FAULT(program_fault_every, 80, 150 * MS, 2 * SECOND, "programs"),
	FAULT(minority_stays_down, 90, 1, 1, NULL),
	CLIENT_FAULT(break_every, 60, 200 * MS, 5 * SECOND),
	CLIENT_FAULT(confine_every, 30, 200 * MS, 2 * SECOND),
	CLIENT_FAULT(client_crash_ppm, 50, 1000, 20000),
	CLIENT_FAULT(duplicate_request_ppm, 50, 10000, 200000),

	/* Below LEVEL_UNRESTRICTED, the chances are three times as high, and those of LEVEL_COVERED add up to 1. */
	TIMED_FAULT(disturbances, LEVEL_COVERED | LEVEL_UNRESTRICTED, 20),
	TIMED_FAULT(leader_links, LEVEL_COVERED | LEVEL_UNRESTRICTED, 4),
	TIMED_FAULT(sites, LEVEL_COVERED | LEVEL_UNRESTRICTED, 5),
	TIMED_FAULT(slow_leader, LEVEL_COVERED | LEVEL_UNRESTRICTED, 5),
	TIMED_FAULT(dead_voters, LEVEL_CALM | LEVEL_UNRESTRICTED, 7),
	TIMED_FAULT(slow_under_load, LEVEL_CALM | LEVEL_UNRESTRICTED, 4),
	TIMED_FAULT(stop_drills, LEVEL_CALM, 6),
	{0},
};

_Static_assert(sizeof switches / sizeof *switches <= SWITCHES_MAX, "raise SWITCHES_MAX");

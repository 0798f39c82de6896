/* SPDX-License-Identifier: Apache-2.0 */
/* What a seed decides: the cluster, the world's manners, and how often which fault strikes. Swarm testing (Groce et al.
 * 2012): a seed leaves many faults out, since all at once hide each other's bugs. */
#ifndef TESTS_SIM_PLAN_H
#define TESTS_SIM_PLAN_H

#include "tests/sim/switches.h"
#include "tests/sim/util/prng.h"
#include "tests/sim/environment/queue.h"

#include <raft/raft.h>
#include <stdbool.h>
#include <stdio.h>

enum {
	SIM_NODES_MAX = 8,
	SIM_CLIENTS_MAX = 12,
	SIM_PARTS_MAX = 48, /* clients, and the guests that were split from them (client_move.h) */
	SIM_READERS_MAX = 2,
	SIM_LOCKS_MAX = 10,
	/* In a covered run, no program uses these two locks except the quiet ones (library/quiet_programs.c). */
	SIM_GATEWAY_LOCK = SIM_LOCKS_MAX - 2,
	SIM_SHARED_LOCK = SIM_LOCKS_MAX - 1,
	SIM_GROUPS_MAX = 8,
	SIM_SITES = 3,
	SIM_GROUP = 1, /* the first group, which has every lock where there is no other */
};

enum plan_level {
	LEVEL_CALM = 1,    /* the nodes meet no fault, or only one timed fault */
	LEVEL_COVERED = 2, /* the faults stay within the conditions of P17 */
	LEVEL_UNRESTRICTED = 4,
	LEVELS_ALL = 7,
};

struct plan {
	enum plan_level level; /* 0 in a scenario */
	uint32_t voters;   /* at the bootstrap */
	uint32_t nodes;    /* machines, spares included: they have the highest ids */
	uint32_t spares;   /* blank ones that do not found the cluster */
	uint32_t groups;   /* 0: one */
	uint32_t more_groups; /* included in `groups`; a separate switch keeps large clusters rare */
	uint32_t added;    /* of them, after the founding */
	sim_usec chaos;    /* length of the phase with faults */
	sim_usec liveness; /* budget of the phase without */
	struct raft_timing timing;
	uint32_t promise_ms;
	uint32_t drift_ppm;      /* ρ as the cluster knows it */
	uint32_t drift_ppm_real; /* what clocks really do, ≤ drift_ppm */

	/* Network between nodes. */
	sim_usec latency_min, latency_mean;
	uint32_t loss_ppm, duplicate_ppm, reorder_ppm;
	sim_usec reorder_delay;
	uint32_t late_transfer_ppm; /* of the requests to take over leadership: they may outlast their transfer */

	/* Disk. */
	sim_usec save_min, save_mean;
	uint32_t stall_ppm; /* saves that take `stall` longer */
	sim_usec stall;
	uint32_t checkpoint_failure_ppm;
	uint32_t lazy_trim_ppm;

	/* Driver. */
	sim_usec batch_delay; /* how long an event may wait for company */
	uint32_t batch_max;

	/* Node. */
	bool leader_lease;
	bool health_reports; /* off only in scenarios */
	bool priorities;     /* founders have some */
	bool founding_chaos; /* faults strike while the cluster is founded; some join when its log is trimmed already */
	uint32_t checkpoint_entries, trailing_entries, checkpoint_rows, append_entries, pending_requests, held_rows;
	uint32_t read_work, news_per_turn;
	sim_usec handshake; /* a long one makes a few clients behave like thousands (client_load.h) */
	sim_usec spread;    /* in a covered run without `handshake`: about what the nodes report to clients */

	/* Faults: mean time between two of them, 0 = never; mean time until it is mended. */
	sim_usec crash_every, crash_for;
	uint32_t crash_on_save_ppm; /* of writes of term and vote: the node dies in the middle */
	sim_usec cut_every, cut_for;
	sim_usec pause_every, pause_for;
	sim_usec suspend_every; /* the machine, for 100 ms to 10 s */
	sim_usec full_every, full_for;
	sim_usec slow_every; /* disks, by 100 ms to 10 s */
	sim_usec fail_every; /* disks, once each */
	sim_usec disk_fault_every; /* that only the probe finds, for 100 ms to 10 s */
	sim_usec stop_every;
	sim_usec strand_every;     /* the leader is cut off together with some of the clients */
	sim_usec desert_every;     /* half of the clients die together, sometimes with the leader */
	uint32_t crash_on_ack_ppm; /* of acknowledged keep-alives: leader and client die behind it */
	uint32_t race_ppm;         /* of the occasions for a race around one session (races.h) */
	sim_usec break_every;      /* client connections */
	sim_usec old_copy_every; /* a data folder is copied, and put back later if the rest of the cluster allows it */

	sim_usec damage_every; /* a data folder is found damaged, and another one takes its place */
	bool duplicate_nodes;
	bool minority_stays_down; /* until the majority has granted locks (checkers/majority.h) */

	/* Upgrades: how many of a founder's starts run a program that knows only an earlier state machine version. */
	uint32_t old_boots[SIM_NODES_MAX];
	uint32_t versions_behind; /* 1: the other starts know the version after UPGRADE_VERSION_MIN */
	uint32_t state_hash_interval;

	/* Administration. */
	sim_usec change_every;   /* of members */
	bool sole_voter;         /* such a change may leave only one voter */
	sim_usec transfer_every; /* of leadership, on request */
	sim_usec backup_every;
	sim_usec spare_after; /* as in node_config; 0: no learner is marked as a spare */

	/* Slots that move. */
	bool moves;
	bool copies; /* are set, and changed now and then; readers look at further groups */
	sim_usec move_every;
	uint32_t crash_on_move_ppm; /* of the steps of moves that are proposed: their leader dies */
	uint32_t value_bytes;       /* of grants, at least: a few large ones fill several parcels */
	uint32_t recover_ppm;       /* of the steps of moves that are proposed: a copy of some disk is recovered */
	bool outage;                /* one group loses its quorum during a move (outage.h) */

	/* Clients. */
	uint32_t readers;
	uint32_t clients, locks;
	uint32_t ttl_ms, ttl_spread_ms;
	uint32_t extra_ttl_ms; /* above the shortest TTL that the nodes accept */
	sim_usec client_tick, hold_mean;
	uint32_t client_crash_ppm; /* per tick */
	uint32_t duplicate_request_ppm;
	uint32_t read_ppm; /* of new operations */
	bool gives_up;     /* sessions end by their holder's clock, too, as with the library */
	bool first_rule;      /* the bootstrap entry has the rule "root all" */
	bool token_floor;     /* the bootstrap entry has a token floor */
	bool first_admin;     /* until the faults end, the nodes have first-admin = root */
	sim_usec rules_every; /* mean time between changes of rules; 0: there are none, and nobody is known */
	sim_usec confine_every; /* clients reach one node alone for a while, and in the end for good; 0: none of them ever does */
	bool terms;        /* they ask for more than one lock alone (client_lock_options.h) */
	bool switchovers;  /* they also request switchovers */

	/* Programs that use the real client library. */
	uint32_t programs;
	sim_usec program_fault_every;
	sim_usec round_trip; /* the longest between a program and the nodes; 0: as between nodes */
	bool tls;            /* a program's new connection takes one more round trip */
	bool calm;      /* only planned changes happen, so no session may expire */
	bool orders;    /* the operator recalls and revokes locks */
	bool handovers; /* sessions are handed over to successors */
	bool leases;    /* programs also use leases by name */
	bool once;      /* most callers of leases by name use LOCKD_LEASE_ONCE */
	bool modes;     /* most leases by name are shared or hold permits */
	bool nowait;    /* programs also release holds without waiting */
	bool bursts;    /* a session sometimes has more waiters than its sequence window can hold */
	bool busy_workers; /* the programs' workers make ten times as many calls, and hold locks briefly */

	/* Timed faults. Each has a file in faults/. */
	bool disturbances, silent_failures, sites, slow_leader, dead_voters, slow_under_load, stop_drills;
	bool leader_links;      /* the link between the leaders of two groups breaks (broken_links.h) */
	sim_usec disturb_every; /* mean time between two disturbances, unless the run is covered */
	bool covered;           /* LEVEL_COVERED: no running holder may lose a lock */
	uint32_t site_shift;    /* added to a process ID to find its site */
	sim_usec site_latency;

	bool stays_settled; /* the run continues after the cluster has settled (checkers/checker_settling.h) */
};

/* The arrays are indexed like `switches`. */
struct plan_overrides {
	uint32_t excluded_levels;
	bool on[SWITCHES_MAX], off[SWITCHES_MAX];
	uint64_t values[SWITCHES_MAX]; /* 0: drawn */
};

static inline uint32_t plan_founders(const struct plan *plan) {
	return plan->nodes - plan->spares;
}

static inline uint32_t plan_groups(const struct plan *plan) {
	return plan->groups > 0 ? plan->groups : 1;
}

static inline uint32_t plan_founded_groups(const struct plan *plan) {
	return plan_groups(plan) - plan->added;
}

/* Returns the site of a node, counted from 0. Five nodes are spread as 2, 2 and 1. */
static inline uint32_t plan_site_of(uint32_t id) {
	return id % SIM_SITES;
}

void plan_draw(struct plan *plan, uint64_t seed, const struct plan_overrides *overrides);
/* Selects a fault level or sets a switch. Without a value, the switch is on and the seed draws its value. Returns NULL,
 * or the reason for a refusal. */
const char *plan_override(struct plan_overrides *overrides, const char *name, const char *value);
uint64_t plan_get(const struct plan *plan, const struct plan_switch *s);
void plan_print(const struct plan *plan, FILE *out);

#endif

/* SPDX-License-Identifier: Apache-2.0 */
/* One simulation: a cluster, its world and its clients in one block of memory, run by one thread from one seed. */
#ifndef TESTS_SIM_SIM_H
#define TESTS_SIM_SIM_H

#include "api/arena.h"
#include "tests/sim/clients/admin.h"
#include "tests/sim/clients/archivist.h"
#include "tests/sim/disk/backup_files.h"
#include "tests/sim/checkers/checker_lease.h"
#include "tests/sim/checkers/checker_lock.h"
#include "tests/sim/checkers/checker_move.h"
#include "tests/sim/checkers/checker_promise.h"
#include "tests/sim/checkers/checker_raft.h"
#include "tests/sim/checkers/checker_session.h"
#include "tests/sim/checkers/checker_swap_back.h"
#include "tests/sim/checkers/checker_token.h"
#include "tests/sim/clients/client.h"
#include "tests/sim/faults/duplicate_node.h"
#include "tests/sim/faults/damage.h"
#include "tests/sim/faults/dead_voters.h"
#include "tests/sim/faults/disturbance.h"
#include "tests/sim/disk/disk.h"
#include "tests/sim/environment/groups.h"
#include "tests/sim/environment/host.h"
#include "tests/sim/library/library.h"
#include "tests/sim/checkers/liveness.h"
#include "tests/sim/checkers/majority.h"
#include "tests/sim/reference_model/model.h"
#include "tests/sim/reference_model/model_layout.h"
#include "tests/sim/reference_model/model_move.h"
#include "tests/sim/clients/shard_admin.h"
#include "tests/sim/faults/nemesis.h"
#include "tests/sim/environment/network.h"
#include "tests/sim/faults/old_copy.h"
#include "tests/sim/faults/races.h"
#include "tests/sim/faults/slow_under_load.h"
#include "tests/sim/faults/stop_drill.h"
#include "tests/sim/plan.h"
#include "tests/sim/environment/queue.h"
#include "tests/sim/clients/reader.h"
#include "tests/sim/clients/rule_admin.h"
#include "tests/sim/reports/totals.h"
#include "tests/sim/reports/verdict.h"

struct sim {
	uint64_t seed;
	struct plan plan;
	struct prng prng;
	struct queue queue;
	sim_usec now;
	bool unchecked; /* the cluster was recovered by force: the checkers know one incarnation only */
	bool healed;    /* the faults are over, clients finish what they have begun */
	struct node_uuid incarnation;
	uint32_t epoch;
	struct network network;
	struct nemesis nemesis;
	struct races races;
	struct stop_drill stop_drill;
	struct disturbances disturbances;
	struct old_copy old_copy;
	struct clone clone;
	struct damage damage;
	struct dead_voters dead_voters;
	struct slow_under_load slow_under_load;
	struct liveness liveness;
	struct majority majority;
	struct host hosts[SIM_NODES_MAX];
	struct disk disks[SIM_NODES_MAX];
	struct client clients[SIM_PARTS_MAX];
	uint32_t guests; /* places behind plan.clients that have been used */
	struct reader readers[SIM_READERS_MAX];
	struct admin admin;
	struct archivist archivist;
	struct ruler ruler;
	struct mover mover;
	struct library *library; /* NULL unless the plan has programs */
	struct backup_files backup_files[SIM_NODES_MAX];
	struct model model;
	struct model_moves moves; /* of all groups */
	struct model_layout layout;
	struct arena model_arena, client_arena;
	uint64_t compared[SIM_NODES_MAX]; /* applied index of the last comparison */
	uint32_t at_once;                 /* events since virtual time moved last */
	uint64_t acknowledged;            /* highest log index that any client has been told of */
	struct checker_lease checker_lease;
	struct checker_promise checker_promise;
	struct checker_raft checker_raft;
	struct checker_session checker_session;
	struct checker_swap_back checker_swap_back;
	struct checker_token checker_token;
	struct totals totals;
	uint32_t group;                           /* whose model, checkers and logs these are (groups.h) … */
	struct groups_part parts[SIM_GROUPS_MAX]; /* … and those of the others */
};

/* A world in which nothing has happened yet. */
struct sim *sim_new(uint64_t seed, const struct plan *plan);
void sim_free(struct sim *sim);
/* Boots all nodes; the first one founds the cluster when the others are there. */
void sim_populate(struct sim *sim);
/* Runs the next event. */
void sim_step(struct sim *sim);

/* Runs the seed to its end and adds up what happened. Violations do not return (verdict.h). */
void sim_run(uint64_t seed, const struct plan *plan, char *const *replay, struct totals *totals);

static inline uint32_t sim_parts(const struct sim *sim) {
	return sim->plan.clients + sim->guests;
}

static inline struct host *sim_host(struct sim *sim, uint32_t node) {
	return &sim->hosts[node - 1];
}

static inline struct disk *sim_disk(struct sim *sim, uint32_t node) {
	return &sim->disks[node - 1];
}

#endif

/* SPDX-License-Identifier: Apache-2.0 */
/* A client that tries to obtain a lock from every node that claims to lead its group, on both sides of a partition.
 *
 * The simulator's reference model requires that no committed entry is lost, so it cannot follow a recovery. The probe
 * checks invariant I16 from the replies alone: a lock is not granted while an earlier holder's lease runs, and fencing
 * tokens and revisions increase. */
#ifndef TESTS_SCENARIOS_SERVICE_SPLIT_BRAIN_CHECKER_H
#define TESTS_SCENARIOS_SERVICE_SPLIT_BRAIN_CHECKER_H

#include "tests/scenarios/service/harness/world.h"

/* Much longer than a recovery takes, so that holders of lost grants outlive it. */
enum { PROBE_TTL_MS = 20000 };

struct grant_probe {
	struct world *world;
	uint64_t sessions;
	uint64_t tokens[SIM_LOCKS_MAX];
	sim_usec held_until[SIM_LOCKS_MAX];
	uint64_t revisions[SIM_GROUPS_MAX + 1]; /* of the last grant in each group */
};

/* Returns the node's state of the group if the node is up and leads it, otherwise NULL. */
const struct state *probe_leader_state(struct world *world, uint32_t node, uint32_t group);
/* Sends one request. The status is LOCKD_DEADLINE if no reply arrives promptly. */
struct program_answer probe_call(struct world *world, uint32_t node, const Client__Request *request);
/* Returns whether the lock was granted. With `hold`, the probe uses it until its lease ends; otherwise it releases it. */
bool probe_lock(struct grant_probe *probe, uint32_t lock, bool hold);

#endif

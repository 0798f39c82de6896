/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/sim/faults/duplicate_node.h"

#include "tests/sim/sim.h"

#include <inttypes.h>
#include <string.h>

enum {
	EVERY_US = 1500000,  /* mean time from the end of one duplicate to the start of the next */
	RUNS_US = 3000000,   /* maximum lifetime of a duplicate */
	PAUSE_US_MIN = 1000, /* between two connection attempts */
	PAUSE_US_MAX = 150000,
};

/* The boot IDs of duplicates start above this value, so they differ from those of all regular processes. */
static const uint64_t BOOTS = UINT64_C(1) << 32;

static void copy(struct sim *sim, void *item);
static void call(struct sim *sim, void *item);

static void end(struct sim *sim) {
	sim->clone.node = 0;
	queue_push(&sim->queue, sim->now + prng_exponential(&sim->clone.prng, EVERY_US), copy, NULL);
}

static void call_later(struct sim *sim) {
	queue_push(&sim->queue, sim->now + prng_range(&sim->clone.prng, PAUSE_US_MIN, PAUSE_US_MAX), call, NULL);
}

static void copy(struct sim *sim, void *item) {
	struct clone *clone = &sim->clone;
	uint32_t node = (uint32_t)prng_range(&clone->prng, 1, sim->plan.nodes);
	const struct disk *disk = sim_disk(sim, node);
	(void)item;

	if (sim->healed || !sim->plan.duplicate_nodes)
		return;
	if (!disk->has_identity || !checker_raft_member(sim, node)) {
		end(sim);
		return;
	}
	clone->node = node;
	clone->store = sim_host(sim, node)->store;
	clone->memory = (struct node_memory){.boot_count = disk->boot_count + 1, .boot = BOOTS + ++clone->copies};
	disk_remember(disk, &clone->memory);
	clone->until = sim->now + prng_range(&clone->prng, 0, RUNS_US);
	sim->totals.clones++;
	TRACE("a copy of n%u starts: term %" PRIu64 " log %" PRIu64, node, clone->memory.term, clone->memory.last);
	call_later(sim);
}

/* The duplicate connects to random peers until one rejects it or its lifetime ends. */
static void call(struct sim *sim, void *item) {
	struct clone *clone = &sim->clone;
	uint32_t host = (uint32_t)prng_range(&clone->prng, 1, sim->plan.nodes);
	(void)item;

	if (host != clone->node && !network_call_as(sim, host, clone->node, &clone->store, &clone->memory)) {
		sim->totals.clones_found++;
		TRACE("n%u tells the copy of n%u", host, clone->node);
		end(sim);
	} else if (clone->until <= sim->now) {
		end(sim);
	} else {
		call_later(sim);
	}
}

void clone_start(struct sim *sim, struct prng prng) {
	sim->clone.prng = prng;
	end(sim);
}

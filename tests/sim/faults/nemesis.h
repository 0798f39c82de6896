/* SPDX-License-Identifier: Apache-2.0 */
/* Who breaks things: crashes, cuts, pauses, suspended machines, slow, full and failing disks, graceful stops, broken
 * connections, each at the pace of the plan. */
#ifndef TESTS_SIM_NEMESIS_H
#define TESTS_SIM_NEMESIS_H

#include "tests/sim/util/prng.h"
#include "tests/sim/environment/queue.h"

#include <stdbool.h>

struct sim;

struct nemesis {
	struct prng prng;
	sim_usec rests_until; /* nothing breaks before */
	bool begun; /* the cluster is founded, or the plan does not wait for that */
};

void nemesis_start(struct sim *sim, struct prng prng);
/* The node writes its vote and will need `delay` for it: a good moment to die. */
void nemesis_tempt(struct sim *sim, uint32_t node, sim_usec delay);
/* A keep-alive of that client has been acknowledged, which binds every later leader: another one. */
void nemesis_tempt_ack(struct sim *sim, uint32_t node, uint32_t client, bool late);
/* The leader has proposed a step of a move: it may die before that is sent, written, committed or acted upon. */
void nemesis_tempt_move(struct sim *sim, uint32_t node, uint64_t *total);
/* A write has failed: the process stops with a reason, and is started again later. */
void nemesis_disk_failed(struct sim *sim, uint32_t node);
/* The node is down, and starts again later. */
void nemesis_restart(struct sim *sim, uint32_t node);
/* Crashes a running node, and starts it again at that time. */
void nemesis_crash_until(struct sim *sim, uint32_t node, sim_usec until);
/* The leader of the current group's newest term; 0: none. */
uint32_t nemesis_leader(struct sim *sim);
/* Mends the network, disks and machines, and breaks nothing for a while. */
void nemesis_rest(struct sim *sim, sim_usec until);
bool nemesis_is_resting(const struct sim *sim);
/* Mends everything; nothing breaks from then on. */
void nemesis_heal(struct sim *sim);
/* Afterwards: nobody stays confined to a node that a late change of members has removed. */
void nemesis_release(struct sim *sim);

#endif

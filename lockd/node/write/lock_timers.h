/* SPDX-License-Identifier: Apache-2.0 */
/* The leader ends cooldowns and max-hold periods when the group clock passes their deadlines. */
#ifndef LOCKD_NODE_WRITE_LOCK_TIMERS_H
#define LOCKD_NODE_WRITE_LOCK_TIMERS_H

#include "lockd/state/state.h"

#include <raft/raft.h>

struct replica;

struct lock_timers {
	uint64_t ticket; /* of the last command proposed */
};

/* These functions require a leader that is ready. */
void lock_timers_advance(struct replica *replica);
void lock_timers_get_deadline(const struct replica *replica, raft_usec *deadline);

#endif

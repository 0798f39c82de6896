/* SPDX-License-Identifier: Apache-2.0 */
/* Whether this node's disk is slow compared with those of the other voters. A leader commits only what it has stored,
 * so its disk delays every request although a quorum could do without it.
 *
 * Each node times its own saves and probes, and the health reports carry the result. A disk is slow only by comparison,
 * so storage that is slow under all nodes causes no transfer. */
#ifndef LOCKD_NODE_MEMBERS_DISK_SPEED_H
#define LOCKD_NODE_MEMBERS_DISK_SPEED_H

#include "lockd/node/node.h"

enum { DISK_SPEED_SAMPLES = 5 };

/* Times are on this node's monotonic clock. */
struct disk_speed {
	raft_usec samples[DISK_SPEED_SAMPLES]; /* durations of the latest writes; 0: none yet */
	uint32_t next;                         /* position of the oldest sample */
	raft_usec sampled_at;                  /* of the latest sample */
	raft_usec slower_since;                /* a quorum of the other voters is clearly faster; 0: it is not */
	bool slow;                             /* that has lasted for some time */
};

void disk_speed_note_write(struct disk_speed *speed, raft_usec since, raft_usec now);
/* Returns the median duration of the latest writes, or 0 if there have been too few. */
raft_usec disk_speed_write_time(const struct disk_speed *speed);

/* Whether the member works, and its disk is clearly faster than this node's. */
bool disk_speed_is_faster(const struct node *node, uint32_t member);
/* Updates `slow` from the health reports. */
void disk_speed_advance(struct node *node);

#endif

/* SPDX-License-Identifier: Apache-2.0 */
/* Log lines that a stranger can cause as often as it likes: a few per second pass, the rest is counted. */
#ifndef LOCKD_IO_THROTTLE_H
#define LOCKD_IO_THROTTLE_H

#include <raft/raft.h>
#include <stdbool.h>

enum { THROTTLE_PER_SECOND = 10, THROTTLE_REPEAT_MS = 60000, THROTTLE_RECENT = 64 };

/* Begins zeroed. */
struct throttle {
	raft_usec since; /* of the second at hand */
	unsigned passed; /* in it */
	unsigned held;   /* since the last one that passed */
	unsigned n_recent;
	struct throttle_line {
		uint64_t hash;
		raft_usec until;
	} recent[THROTTLE_RECENT]; /* a ring of the latest refusals that passed */
};

/* true: write the line; *ret_held have been left out before it. */
bool throttle_pass(struct throttle *throttle, raft_usec now, unsigned *ret_held);
/* Also omits a reason that has passed for the host of `address` within THROTTLE_REPEAT_MS, because a refused program
 * keeps reconnecting. */
bool throttle_pass_refusal(struct throttle *throttle, raft_usec now, const char *address, const char *reason,
			   unsigned *ret_held);

#endif

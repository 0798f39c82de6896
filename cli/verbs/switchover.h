/* SPDX-License-Identifier: Apache-2.0 */
/* recall --to: passes a lock to a chosen waiter, and waits for the result (docs/adr/0059-switchover.md). */
#ifndef CLI_VERBS_SWITCHOVER_H
#define CLI_VERBS_SWITCHOVER_H

#include <stdint.h>

struct arguments;
struct lockd_client;
struct lockd_views;

enum switchover_progress {
	SWITCHOVER_RELEASING,   /* the target is the first waiter, and the recalled holder still has the lock */
	SWITCHOVER_DELAYED,     /* the target is the first waiter, and the lock has no holder */
	SWITCHOVER_UNCONFIRMED, /* the target has the lock, but may have died */
	SWITCHOVER_DONE,
	SWITCHOVER_FAILED,
};

/* The last read that showed the target as the holder. It starts with zeros. */
struct switchover_reading {
	uint64_t revision, held_ms; /* of the grant */
	uint32_t node, lease_ms;
	int64_t at_ms;
	bool has_grown; /* an earlier read of this node has shown a longer lease than the read before it */
};

/* Returns the progress of an accepted switchover from the grant with `token` to `target`, and updates `last`. `views`
 * was read at `now_ms`, and is NULL if the lock is free. */
enum switchover_progress switchover_progress_of(const struct lockd_views *views, int64_t now_ms, uint64_t token,
						const char *target, struct switchover_reading *last);

/* Returns the exit status. */
int switchover_run(struct lockd_client *client, const struct arguments *arguments);

#endif

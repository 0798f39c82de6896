/* SPDX-License-Identifier: Apache-2.0 */
/* recall --to: passes a lock to a chosen waiter, and waits for the result (docs/adr/0059-switchover.md). */
#ifndef CLI_VERBS_SWITCHOVER_H
#define CLI_VERBS_SWITCHOVER_H

#include <stdint.h>

struct arguments;
struct lockd_view;

enum switchover_progress {
	SWITCHOVER_RELEASING,   /* the target is the first waiter, and the recalled holder still has the lock */
	SWITCHOVER_DELAYED,     /* the target is the first waiter, and the lock has no holder */
	SWITCHOVER_UNCONFIRMED, /* the target has the lock, but may have died before the grant */
	SWITCHOVER_DONE,
	SWITCHOVER_FAILED,
};

/* Returns the progress of an accepted switchover from the grant with `token` to `target`. `lock` is NULL if free. */
enum switchover_progress switchover_progress_of(const struct lockd_view *lock, uint64_t token, const char *target);

/* Returns the exit status. */
int switchover_run(const struct arguments *arguments);

#endif

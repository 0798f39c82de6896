/* SPDX-License-Identifier: Apache-2.0 */
/* The calls of lockd_look_async(). No thread waits for them, so the client's tick ends them at their deadlines. */
#ifndef CLIENT_LIB_READ_LOOK_ASYNC_H
#define CLIENT_LIB_READ_LOOK_ASYNC_H

#include <bsd/sys/queue.h>
#include <lockd/lockd.h>
#include <stdint.h>

TAILQ_HEAD(lockd__look_list, lockd__look);

struct lockd__looks {
	struct lockd__look_list pending; /* in order of deadline */
	int64_t tick_us;                 /* the I/O thread calls lockd__looks_tick() by this time */
};

/* Ends the calls whose deadline has passed. Returns the time of the next check. */
int64_t lockd__looks_tick(struct lockd_client *client, int64_t now_us);

#endif

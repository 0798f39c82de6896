/* SPDX-License-Identifier: Apache-2.0 */
/* Bounded waits for the tests that run in real time. */
#ifndef TESTS_CLIENT_AWAIT_H
#define TESTS_CLIENT_AWAIT_H

#include "client-lib/src/base/clock.h"
#include "client-lib/src/client.h"

#include <unistd.h>

enum { AWAIT_MS = 60000 };

#define AWAIT(condition)                                                                                               \
	for (int64_t end_us = lockd__clock_us() + AWAIT_MS * 1000LL; !(condition); (void)usleep(1000))                 \
		if (lockd__clock_us() > end_us)                                                                        \
	fail_msg("timed out waiting for %s", #condition)

/* Whether the first connection to each endpoint has completed its handshake or failed. */
static inline bool has_tried_all_endpoints(struct lockd_client *client) {
	bool tried;

	lockd__driver_lock(client);
	tried = lockd__paths_are_tried(&client->transport);
	lockd__driver_unlock(client);
	return tried;
}

#endif

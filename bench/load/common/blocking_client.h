/* SPDX-License-Identifier: Apache-2.0 */
/* The workload `client`: a process that locks and unlocks with blocking calls on its main thread. The runner starts
 * many of them and gives all the same start time, so that their rates can be added. */
#ifndef BENCH_LOAD_BLOCKING_CLIENT_H
#define BENCH_LOAD_BLOCKING_CLIENT_H

#include "bench/load/common/options.h"

/* Both functions exit the process if the operation fails. */
struct blocking_client {
	void (*acquire)(void *user);
	void (*release)(void *user);
	void *user;
};

/* Prints {"ready": true}, then runs the loop and prints a result for each start time on stdin. Returns when stdin is
 * closed, so that the cleanup of one process does not disturb the measurement of another. */
void blocking_client_run(const struct blocking_client *client, const struct options *options);

#endif

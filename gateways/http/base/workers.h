/* SPDX-License-Identifier: Apache-2.0 */
/* A thread pool for jobs that block. It starts threads on demand, up to a maximum, and queues further jobs in order. */
#ifndef GATEWAYS_HTTP_BASE_WORKERS_H
#define GATEWAYS_HTTP_BASE_WORKERS_H

#include <stdbool.h>

struct workers;

/* Returns NULL if out of memory. */
struct workers *workers_new(unsigned threads_max);
/* Completes all jobs first. NULL is ignored. */
void workers_free(struct workers *workers);

/* Runs work(user) on a worker thread. Returns false if memory or the first thread cannot be allocated. */
bool workers_submit(struct workers *workers, void (*work)(void *user), void *user);

#endif

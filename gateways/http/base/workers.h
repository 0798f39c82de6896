/* SPDX-License-Identifier: Apache-2.0 */
/* A thread pool for jobs that block. It starts threads on demand, up to a maximum, and queues further jobs in order.
 * The users share the threads by the rule of api/share.h, so a job can overtake those of a user who occupies many. */
#ifndef GATEWAYS_HTTP_BASE_WORKERS_H
#define GATEWAYS_HTTP_BASE_WORKERS_H

struct user;
struct workers;

/* Returns NULL if out of memory. */
struct workers *workers_new(unsigned threads_max);
/* Completes all jobs first. NULL is ignored. */
void workers_free(struct workers *workers);

/* Runs work(arg) on a worker thread. Returns false if memory or the first thread cannot be allocated. */
bool workers_submit(struct workers *workers, struct user *user, void (*work)(void *arg), void *arg);

#endif

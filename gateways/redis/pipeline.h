/* SPDX-License-Identifier: Apache-2.0 */
/* The requests of one connection that have not been answered yet.
 *
 * Many clients send all commands of a process over one connection, so commands on different keys wait for the cluster
 * at the same time. The commands on one key run in order, and all replies are sent in order. A command that has several
 * keys, or that changes the state of the connection, runs alone. */
#ifndef GATEWAYS_REDIS_PIPELINE_H
#define GATEWAYS_REDIS_PIPELINE_H

#include "gateways/redis/execution.h"

struct pipeline {
	TAILQ_HEAD(stages, stage) stages; /* oldest first */
	unsigned n;
	size_t request_bytes, reply_bytes;
};

void pipeline_init(struct pipeline *pipeline);
/* The pipeline must not be waiting. */
void pipeline_deinit(struct pipeline *pipeline);

/* Whether the request may be added now. An empty pipeline accepts any request. */
bool pipeline_accepts(const struct pipeline *pipeline, const struct client *client, const struct request *request);
/* Copies the request, which was parsed from `input`, and starts it if possible. Returns false if out of memory. */
bool pipeline_add(struct pipeline *pipeline, struct origin *origin, const struct request *request, const char *input);
/* Continues the requests that can, until the time `end_ms`. Returns whether it has stopped because of the time. */
bool pipeline_run(struct pipeline *pipeline, int64_t end_ms);
/* Moves the next reply in order to `output`. Returns false if it is not complete. */
bool pipeline_take_reply(struct pipeline *pipeline, struct buffer *output);
/* Whether a call of the library refers to one of the requests. */
bool pipeline_is_waiting(const struct pipeline *pipeline);

#endif

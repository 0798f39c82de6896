/* SPDX-License-Identifier: Apache-2.0 */
/* Keeps slow scripts from stalling the other clients of the event loop.
 *
 * A script first runs with limits that suffice for lock libraries. If it exceeds them, the run is discarded, and its
 * execution waits here for a turn with the full limits. There is one turn at a time, and each is followed by an equally
 * long pause, however many connections send slow scripts. The users get turns in rotation. */
#ifndef GATEWAYS_REDIS_SLOW_QUEUE_H
#define GATEWAYS_REDIS_SLOW_QUEUE_H

#include "gateways/redis/execution.h"

/* The execution has a pending call until it gets its turn or is refused. */
void slow_queue_add(struct execution *execution);
/* Refuses the executions that have waited too long, and gives out a turn if one is due. */
void slow_queue_advance(struct gateway *gateway, int64_t now_ms);
/* Returns when slow_queue_advance() must be called, or INT64_MAX. */
int64_t slow_queue_due_ms(const struct gateway *gateway);
/* Starts the pause after a turn. */
void slow_queue_end_turn(struct gateway *gateway, int64_t began_ms);

#endif

/* SPDX-License-Identifier: Apache-2.0 */
/* A limit on a resource that clients consume. Reaching it is counted and logged. All functions are thread-safe. */
#ifndef GATEWAYS_BASE_LIMIT_H
#define GATEWAYS_BASE_LIMIT_H

#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>

struct limit {
	const char *name;   /* in metrics and in the log */
	const char *effect; /* for the log: the effect of reaching the limit, and the remedy */
	unsigned max;       /* constant once clients are served; 0: the limit is not one number for the whole gateway */
	atomic_uint used;
	_Atomic uint64_t n_reached;
	_Atomic int64_t next_warning_ms;
};

/* Each gateway defines this table. It ends with a row without a name. */
extern struct limit gateway_limits[];

/* Takes one unit, or calls limit_note_reached() and returns false. */
bool limit_take(struct limit *limit);
void limit_release(struct limit *limit);
/* Logs at most one warning in 10 seconds for each limit. `lock` is the name concerned, or NULL. */
void limit_note_reached(struct limit *limit, const char *lock);

void limits_write_metrics(FILE *out);

#endif

/* SPDX-License-Identifier: Apache-2.0 */
/* Fencing tokens from the wall clock. A cluster that is created, recovered or restored knows nothing of the tokens that
 * its predecessors issued last. It starts at a floor that rises by one grant per µs, which no slot outruns. */
#ifndef LOCKD_STATE_TOKEN_FLOOR_H
#define LOCKD_STATE_TOKEN_FLOOR_H

#include "lockd/state/state.h"

#include <stdint.h>
#include <sys/param.h>

/* From state machine version 15, the cluster issues only multiples of this. A double holds each of them below 2^63. */
enum { TOKEN_STEP = 1024 };
/* An epoch has 2^40 tokens, and stands for this long an interval of the wall clock. */
enum { TOKEN_EPOCH_US = 256 * 1000 * 1000 };

/* The token above which a cluster of `epoch` starts at `clock_us`, the time since epoch 0 began.
 *
 * Each recovery or restore needs a new epoch, so the epoch's interval may not have begun. The last quarter of its tokens
 * is for the interval itself, and the half below for the two intervals before it. The first quarter covers 16 intervals
 * before it, at a 16th of the rate. After its interval, the floor rises into the tokens of later epochs. */
static inline uint64_t token_floor_at(uint32_t epoch, int64_t clock_us) {
	const int64_t quarter = INT64_C(1) << 38, since_us = clock_us - (int64_t)epoch * TOKEN_EPOCH_US;
	const int64_t early = quarter + MIN(since_us, 0) * (TOKEN_STEP / 16);
	const int64_t offset = MAX(3 * quarter + MIN(since_us, INT64_MAX / TOKEN_STEP - quarter) * TOKEN_STEP, early);

	/* A clock that is decades ahead must leave tokens to issue. */
	return MIN(((uint64_t)epoch << 40) + (uint64_t)MAX(offset, 0), ((uint64_t)STATE_EPOCH_MAX << 40) + 3 * quarter);
}

#endif

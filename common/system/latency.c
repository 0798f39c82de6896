/* SPDX-License-Identifier: Apache-2.0 */
#include "common/system/latency.h"

#define SECOND 1000000ull

const raft_usec latency_bounds_short[LATENCY_BOUNDS] = {
	100,   250,    500,    1000,   2500,   5000,           10000,      25000,
	50000, 100000, 250000, 500000, SECOND, 5 * SECOND / 2, 5 * SECOND, 10 * SECOND,
};

const raft_usec latency_bounds_long[LATENCY_BOUNDS] = {
	1000,          5000,          25000,          100000,         500000,       SECOND,
	5 * SECOND,    10 * SECOND,   30 * SECOND,    60 * SECOND,    300 * SECOND, 600 * SECOND,
	1800 * SECOND, 3600 * SECOND, 21600 * SECOND, 86400 * SECOND,
};

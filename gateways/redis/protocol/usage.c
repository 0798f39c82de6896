/* SPDX-License-Identifier: Apache-2.0 */
#include "gateways/redis/protocol/usage.h"

static_assert((int)USAGE_COUNT <= USER_LIMITS_MAX, "each user needs a counter for each limit");

struct limit gateway_limits[USAGE_COUNT + 1] = {
	[USAGE_CONNECTIONS] = {.name = "connections",
			       .effect = "closing unauthorized connections or refusing new ones; add an instance"},
	[USAGE_SCRIPT_CACHE] = {.name = "script_cache",
				.effect = "evicting scripts; pass changing values to scripts as arguments"},
	[USAGE_SLOW_SCRIPTS] = {.name = "slow_scripts",
				.effect = "commands with slow scripts get TRYAGAIN; shorten the scripts"},
	[USAGE_BUFFERS] = {"buffered_kib", "closing connections; check the largest user", .max = LIMIT_BUFFERS_KIB},
};

/* SPDX-License-Identifier: Apache-2.0 */
/* Converts between the TTL of a lease and the time for which its holder can rely on it. */
#include "client-lib/src/base/clock.h"
#include "client-lib/src/client.h"

#include <lockd/lease.h>

/* Covers the rounding of `lease_ms`, and the drift that is subtracted from a relayed lease. */
enum { ROUNDING_US = 3000 };

struct bounds {
	uint32_t drift_ppm, ttl_ms_min;
};

/* Finds the strictest bounds that any node has reported. Returns false if no node has answered. */
static bool get_bounds(struct lockd_client *client, struct bounds *ret) {
	*ret = (struct bounds){.ttl_ms_min = LIMIT_TTL_MS_MIN};
	if (!client || lockd__client_enter(client) != LOCKD_OK)
		return false;
	LOCKD__EACH_NODE (node, &client->transport) {
		if (!node->is_founded)
			continue;
		if (node->drift_ppm > ret->drift_ppm)
			ret->drift_ppm = node->drift_ppm;
		if (node->ttl_ms_min > ret->ttl_ms_min)
			ret->ttl_ms_min = node->ttl_ms_min;
	}
	lockd__client_leave(client);
	return ret->drift_ppm > 0;
}

int64_t lockd_lease_ttl_for(struct lockd_client *client, uint32_t valid_ms) {
	struct bounds bounds;
	int64_t ttl_ms;

	if (!get_bounds(client, &bounds))
		return -1;
	ttl_ms = (lockd__clock_ttl_us((int64_t)valid_ms * 1000 + ROUNDING_US, bounds.drift_ppm) + 999) / 1000;
	return ttl_ms > bounds.ttl_ms_min ? ttl_ms : bounds.ttl_ms_min;
}

int64_t lockd_lease_valid_for(struct lockd_client *client, uint32_t ttl_ms) {
	struct bounds bounds;
	int64_t valid_us;

	if (!get_bounds(client, &bounds))
		return -1;
	valid_us = lockd__clock_lease_us(0, ttl_ms, bounds.drift_ppm) - ROUNDING_US;
	return valid_us > 0 ? valid_us / 1000 : 0;
}

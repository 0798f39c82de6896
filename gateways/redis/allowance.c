/* SPDX-License-Identifier: Apache-2.0 */
#include "gateways/redis/allowance.h"
#include "api/limits.h"

#include <lockd/lease.h>
#include <sys/param.h>

enum { FIXED_MS = 2, MILLION = 1000 * 1000, LIBRARY_MARGIN_MS_MAX = 25 };

/* With the drift bound ρ, the library multiplies a TTL by (1 + ρ) / (1 - ρ), and adds a margin. */
static bool is_drift_raised(struct lockd_client *client) {
	return lockd_lease_ttl_for(client, 10 * (MILLION - LIMIT_DRIFT_PPM_DEFAULT)) >
	       10 * (MILLION + LIMIT_DRIFT_PPM_DEFAULT) + LIBRARY_MARGIN_MS_MAX;
}

int64_t allowance_add(struct lockd_client *client, unsigned percent, int64_t ttl_ms) {
	/* For 0, this is the cluster's minimum TTL. */
	const int64_t cluster_ms = lockd_lease_ttl_for(client, is_drift_raised(client) ? (uint32_t)ttl_ms : 0);
	const int64_t own_ms = (ttl_ms * (100 + percent) + 99) / 100 + FIXED_MS;

	/* Halving the distance to the limit keeps different TTLs different, so that they can be converted back. */
	return cluster_ms < 0 ? -1 : MIN(MAX(own_ms, cluster_ms), (ttl_ms + LIMIT_TTL_MS_MAX) / 2);
}

int64_t allowance_left_ms(struct lockd_client *client, unsigned percent, const struct lockd_person *holder) {
	const int64_t lease_ttl_ms = holder->ttl_ms;
	int64_t ttl_ms = (lease_ttl_ms - FIXED_MS) * 100 / (100 + percent);

	if (holder->lease_ms == 0 || lease_ttl_ms == 0)
		return 0;
	if (is_drift_raised(client))
		ttl_ms = MIN(ttl_ms, lockd_lease_valid_for(client, holder->ttl_ms));
	ttl_ms = MAX(ttl_ms, 2 * lease_ttl_ms - LIMIT_TTL_MS_MAX);
	return (ttl_ms * holder->lease_ms + lease_ttl_ms - 1) / lease_ttl_ms;
}

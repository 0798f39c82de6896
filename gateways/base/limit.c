/* SPDX-License-Identifier: Apache-2.0 */
#include "gateways/base/limit.h"
#include "gateways/base/clock.h"
#include "gateways/base/log.h"
#include "gateways/base/prometheus.h"

#include <inttypes.h>

enum { WARNING_INTERVAL_MS = 10 * 1000 };

bool limit_take(struct limit *limit) {
	unsigned used = limit->used;

	while (used < limit->max)
		if (atomic_compare_exchange_weak(&limit->used, &used, used + 1))
			return true;
	limit_note_reached(limit, NULL);
	return false;
}

void limit_release(struct limit *limit) {
	limit->used--;
}

void limit_note_reached(struct limit *limit, const char *lock) {
	const int64_t now_ms = clock_ms();
	int64_t due_ms = limit->next_warning_ms;
	char max[32] = "";

	limit->n_reached++;
	if (now_ms < due_ms ||
	    !atomic_compare_exchange_strong(&limit->next_warning_ms, &due_ms, now_ms + WARNING_INTERVAL_MS))
		return;
	if (limit->max)
		(void)snprintf(max, sizeof max, " (%u)", limit->max);
	gateway_log(LOG_LEVEL_WARNING, "reached the limit on %s%s%s%s: %s", limit->name, max, lock ? " for " : "",
		    lock ? lock : "", limit->effect);
}

void limits_write_metrics(FILE *out) {
	const struct limit *limit;

	prometheus_begin(out, "lockd_gateway_limit_max", "gauge", "Capacity of each limited resource.");
	for (limit = gateway_limits; limit->name; limit++)
		if (limit->max)
			(void)fprintf(out, "lockd_gateway_limit_max{limit=\"%s\"} %u\n", limit->name, limit->max);
	prometheus_begin(out, "lockd_gateway_limit_used", "gauge", "Current use of each limited resource.");
	for (limit = gateway_limits; limit->name; limit++)
		if (limit->max)
			(void)fprintf(out, "lockd_gateway_limit_used{limit=\"%s\"} %u\n", limit->name, limit->used);
	prometheus_begin(out, "lockd_gateway_limit_reached_total", "counter",
			 "Requests and connections that were refused or ended because of each limit.");
	for (limit = gateway_limits; limit->name; limit++)
		(void)fprintf(out, "lockd_gateway_limit_reached_total{limit=\"%s\"} %" PRIu64 "\n", limit->name,
			      limit->n_reached);
}

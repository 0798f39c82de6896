/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/sim/library/resolver.h"

#include <netdb.h>

enum { TIMEOUT_US = 5000000, ATTEMPTS = 2, RESPONSE_US = 300 };

static bool has_resolved(const struct resolver_name *name, sim_usec now) {
	return name->resolved_before || (name->latest.succeeds && name->latest.end_at <= now);
}

struct resolver_lookup resolver_begin(struct resolver *resolver, uint32_t name, sim_usec now, sim_usec offline_until) {
	struct resolver_name *entry = &resolver->names[name];

	if (entry->latest.end_at > now)
		return entry->latest;
	entry->resolved_before = has_resolved(entry, now);
	entry->latest = (struct resolver_lookup){.end_at = now + (sim_usec)ATTEMPTS * TIMEOUT_US};
	for (sim_usec sent_at = now; sent_at < entry->latest.end_at && !entry->latest.succeeds; sent_at += TIMEOUT_US) {
		sim_usec delay = sent_at < resolver->slow_until ? resolver->delay : RESPONSE_US;

		if (sent_at >= offline_until && delay < TIMEOUT_US)
			entry->latest = (struct resolver_lookup){.end_at = sent_at + delay, .succeeds = true};
	}
	return entry->latest;
}

struct lookup_answer resolver_answer(bool succeeded) {
	if (!succeeded)
		return (struct lookup_answer){.error = EAI_AGAIN};
	return (struct lookup_answer){.n = 1, .addresses = {{.family = AF_INET, .number = "192.0.2.1"}}};
}

struct lookup_answer resolver_last_good(const struct resolver *resolver, uint32_t name, sim_usec now) {
	return has_resolved(&resolver->names[name], now) ? resolver_answer(true) : (struct lookup_answer){0};
}

void resolver_heal(struct resolver *resolver, sim_usec now) {
	resolver->slow_until = 0;
	for (uint32_t name = 0; name <= SIM_NODES_MAX; name++)
		if (resolver->names[name].latest.end_at > now)
			resolver->names[name].latest = (struct resolver_lookup){0};
}

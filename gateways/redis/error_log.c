/* SPDX-License-Identifier: Apache-2.0 */
#include "gateways/redis/error_log.h"
#include "common/system/clock.h"
#include "gateways/base/ip_address.h"
#include "gateways/base/log.h"

#include <stdio.h>

enum { KINDS_MAX = 1024, INTERVAL_MS = 10 * 1000 };

struct kind {
	const char *format;
	uintptr_t user;  /* the address, which can outlast the user */
	int64_t next_ms; /* when the next line may be written */
	unsigned omitted;
};

/* Any kinds beyond KINDS_MAX share the last entry. */
static struct kind *find_kind(const char *format, uintptr_t user) {
	static struct kind kinds[KINDS_MAX];
	struct kind *kind = kinds;

	while (kind < kinds + KINDS_MAX - 1 && kind->format && (kind->format != format || kind->user != user))
		kind++;
	kind->format = format;
	kind->user = user;
	return kind;
}

void error_log_write(const struct client *client, const struct transaction *transaction) {
	struct kind *kind = find_kind(transaction->refusal, (uintptr_t)client->user);
	const int64_t now_ms = clock_ms();
	char address[INET6_ADDRSTRLEN], omitted[64] = "";

	if (now_ms < kind->next_ms) {
		kind->omitted++;
		return;
	}
	if (kind->omitted > 0)
		(void)snprintf(omitted, sizeof omitted, " (and %u more since the last such line)", kind->omitted);
	gateway_log(LOG_LEVEL_WARNING, "a command from %s%s%s failed%s: %s",
		    ip_address_format(&client->address, address), transaction->n_keys > 0 ? " on " : "",
		    transaction->n_keys > 0 ? transaction->keys[0]->name : "", omitted, transaction->error);
	kind->next_ms = now_ms + INTERVAL_MS;
	kind->omitted = 0;
}

void error_log_short_ttl(const struct key *key) {
	static bool warned;

	if (!warned)
		gateway_log(
			LOG_LEVEL_WARNING,
			"%s has a TTL of %d ms, but every key lasts at least 3 s unless it is deleted (logged once)",
			key->name, (int)key->new_ttl_ms);
	warned = true;
}

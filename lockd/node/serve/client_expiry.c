/* SPDX-License-Identifier: Apache-2.0 */
#include "lockd/node/serve/client_expiry.h"

#include "lockd/node/replica.h"

#include <stdio.h>
#include <string.h>

struct ranking {
	const struct client *clients[CLIENT_EXPIRY_PRINCIPALS_MAX];
	size_t n;
	int64_t now;
};

static bool has_same_principal(const struct client *a, const struct client *b) {
	size_t n = strlen(a->principal);

	return strlen(b->principal) == n && memcmp(a->principal, b->principal, n) == 0;
}

/* Short-lived certificates that need no warning must not displace one that does. */
static bool precedes(const struct client *a, const struct client *b, int64_t now) {
	if ((a->certificate_warning <= now) != (b->certificate_warning <= now))
		return a->certificate_warning <= now;
	return a->certificate_end < b->certificate_end;
}

/* The client takes the place of its principal, a free place or the last one, and then moves up. */
static void rank(struct ranking *ranking, const struct client *client) {
	const struct client **clients = ranking->clients;
	size_t at = 0;

	while (at < ranking->n && !has_same_principal(clients[at], client))
		at++;
	if (at == CLIENT_EXPIRY_PRINCIPALS_MAX)
		at--;
	if (at == ranking->n)
		ranking->n++;
	else if (!precedes(client, clients[at], ranking->now))
		return;
	for (; at > 0 && precedes(client, clients[at - 1], ranking->now); at--)
		clients[at] = clients[at - 1];
	clients[at] = client;
}

void client_expiry_collect(const struct node *node, int64_t now, struct client_expiry *ret) {
	struct ranking ranking = {.now = now};

	*ret = (struct client_expiry){0};
	for (const struct client *client = node->clients; client; client = client->hh.next) {
		if (client->certificate_end == 0 || !client->principal)
			continue;
		ret->expiring_connections += client->certificate_warning <= now;
		rank(&ranking, client);
	}
	for (; ret->n < ranking.n; ret->n++) {
		const struct client *client = ranking.clients[ret->n];
		struct client_expiry_entry *entry = &ret->first[ret->n];

		entry->end = client->certificate_end;
		entry->warning = client->certificate_warning;
		(void)snprintf(entry->principal, sizeof entry->principal, "%s", client->principal);
		(void)snprintf(entry->address, sizeof entry->address, "%s", client->address);
		ret->n_expiring += entry->warning <= now;
	}
}

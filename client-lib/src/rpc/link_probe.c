/* SPDX-License-Identifier: Apache-2.0 */
#include "client-lib/src/rpc/link_probe.h"

#include "client-lib/src/base/clock.h"
#include "client-lib/src/client.h"

#include <string.h>

enum {
	/* The direct attempt may have failed only because the node was still starting. The delay lets the requests that
	 * waited for the connection finish. */
	FIRST_PROBE_US = 200 * 1000,
	PROBE_US = 5 * 1000 * 1000, /* the interval of further probes, and the timeout of each */
};

/* A Unix socket determines the client's principal. A node that advertises a load balancer has no other address. */
static bool can_become_direct(const struct lockd__endpoint *endpoint) {
	return endpoint->used && endpoint->greeted && endpoint->through[0] && endpoint->through[0] != '/' &&
	       endpoint->address[0] != '/' && strcmp(endpoint->through, endpoint->address) != 0;
}

static int64_t due_us(const struct lockd__endpoint *endpoint) {
	int64_t connected_us = endpoint->connection->phase_us;

	return endpoint->probed_us > connected_us ? endpoint->probed_us + PROBE_US : connected_us + FIRST_PROBE_US;
}

int64_t lockd__link_probe_tick(struct lockd_client *client, int64_t now_us) {
	struct lockd__endpoint *probe = &client->probe, *next = NULL;

	if (probe->connection && probe->connection->greet_by_us <= now_us)
		lockd__connection_fail(probe->connection, "no answer");
	if (probe->connection)
		return probe->connection->greet_by_us;
	for (struct lockd__endpoint *e = client->endpoints; e < client->endpoints + LOCKD__ENDPOINTS_MAX; e++)
		if (can_become_direct(e) && (!next || due_us(e) < due_us(next)))
			next = e;
	if (!next || due_us(next) > now_us)
		return next ? due_us(next) : LOCKD__NEVER;

	next->probed_us = now_us;
	memcpy(probe->address, next->address, sizeof probe->address);
	probe->first_address = next->rotation++;
	probe->connection = lockd__connection_dial(client, probe, due_us(next));
	return due_us(next);
}

/* Closing the connection would end a backup, and could leave an outcome unknown. */
static bool is_needed(struct lockd_client *client, const struct lockd__endpoint *endpoint) {
	struct lockd__request *request;

	RB_FOREACH (request, lockd__sent, &client->sent)
		if (request->connection == endpoint->connection &&
		    (lockd__request_type(request)->patient ||
		     (request->kind == LOCKD__LEASE && request->as.lease.once)))
			return true;
	return false;
}

void lockd__link_probe_answered(struct lockd_client *client, const Client__HelloReply *reply) {
	struct lockd__endpoint *endpoint = lockd__endpoint_of_node(client, reply->node);
	struct lockd__connection *direct = client->probe.connection;

	if (reply->status != LOCKD_OK || client->closing || !endpoint || !can_become_direct(endpoint) ||
	    endpoint->process != reply->process || strcmp(endpoint->address, client->probe.address) != 0 ||
	    is_needed(client, endpoint)) {
		lockd__connection_fail(direct, "the proxied connection stays in use");
		return;
	}
	lockd__connection_fail_as(endpoint->connection, LOCKD__FAILURE_REPLACED, "replaced by a direct connection");
	client->probe.connection = NULL;
	direct->endpoint = endpoint;
	endpoint->connection = direct;
	endpoint->through[0] = '\0';
	endpoint->proxied_attempts = 0;
	endpoint->timed_out = false;
	lockd__endpoint_greet(client, endpoint, reply);
}

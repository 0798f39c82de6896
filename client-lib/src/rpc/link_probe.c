/* SPDX-License-Identifier: Apache-2.0 */
#include "client-lib/src/rpc/link_probe.h"

#include "client-lib/src/base/clock.h"
#include "client-lib/src/client.h"

#include <string.h>

enum {
	/* The direct attempt may have failed only because the node was still starting. The delay lets the requests that
	 * waited for the connection finish. */
	FIRST_PROBE_US = 200 * 1000,
	PROBE_US = 5 * 1000 * 1000, /* the interval of further probes */
	/* Even a link that loses 20% of its packets rarely passes this many round trips without a retransmission. */
	QUESTIONS = 8,
	/* An answer is prompt within two round trips and this time, which is less than TCP needs for a retransmission. */
	SLACK_US = 100 * 1000,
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
	struct lockd__link_probe *probe = &client->probe;
	struct lockd__endpoint *next = NULL;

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
	probe->questions = 0;
	probe->connection = lockd__connection_dial(client, next, LOCKD__PROBE, next, next->rotation++);
	return due_us(next);
}

static void ask(struct lockd_client *client) {
	struct lockd__connection *direct = client->probe.connection;
	const int64_t now_us = lockd__clock_us();

	client->probe.questions++;
	direct->greet_by_us = now_us + 2 * direct->endpoint->round_trip_us + SLACK_US;
	lockd__leader_send_question(&client->groups[0], direct, client->handle.next_frame_id++, now_us);
	lockd__client_kick(client);
}

/* The greeting of this connection is outdated by now, so the next probe follows at once and replaces the proxied one. */
void lockd__link_probe_replied(struct lockd_client *client) {
	struct lockd__connection *direct = client->probe.connection;

	if (client->probe.questions < QUESTIONS) {
		ask(client);
		return;
	}
	direct->endpoint->suspect = false;
	direct->endpoint->probed_us = 0;
	lockd__connection_fail(direct, "the link works");
}

void lockd__link_probe_answered(struct lockd_client *client, const Client__HelloReply *reply) {
	struct lockd__connection *direct = client->probe.connection;
	struct lockd__endpoint *endpoint = direct->endpoint;

	if (client->probe.questions > 0) /* news */
		return;
	if (reply->status != LOCKD_OK || client->handle.closing || !can_become_direct(endpoint) ||
	    endpoint->node != reply->node || endpoint->process != reply->process ||
	    strcmp(endpoint->address, direct->address) != 0 || !lockd__endpoint_is_replaceable(endpoint)) {
		lockd__connection_fail(direct, "the proxied connection stays in use");
		return;
	}
	if (endpoint->suspect) {
		ask(client);
		return;
	}
	client->probe.connection = NULL;
	lockd__endpoint_adopt(direct, reply);
}

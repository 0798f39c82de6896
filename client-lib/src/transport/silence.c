/* SPDX-License-Identifier: Apache-2.0 */
#include "client-lib/src/transport/silence.h"

#include "client-lib/src/base/clock.h"
#include "client-lib/src/client.h"
#include "client-lib/src/transport/pacing.h"

#include <assert.h>
#include <sys/param.h>

static const char reason[] = "no response for 1 s";

/* Then its own path is at fault, and the search for a proxy needs all the time that the lease has left. */
static bool is_silent_alone(const struct lockd__connection *connection) {
	const struct lockd__connection *other;

	TAILQ_FOREACH (other, &connection->client->connections, link)
		if (other != connection && other->heard_us >= connection->asked_us)
			return true;
	return false;
}

void lockd__silence_begin(struct lockd__connection *connection, enum lockd__failure failure) {
	struct lockd_client *client = connection->client;
	struct lockd__endpoint *endpoint = connection->endpoint;

	assert(endpoint->greeted && endpoint->connection == connection);
	endpoint->suspect = endpoint->suspect || !connection->toward;
	/* Until the client has found a leader, it may still switch to another cluster. */
	if (!client->settled || !endpoint->founded) {
		lockd__connection_fail_as(connection, failure, reason);
		return;
	}
	connection->silent = true;
	endpoint->silence = (struct lockd__silence){
		.connection = connection,
		.since_us = lockd__clock_us(),
		.wait_percent = is_silent_alone(connection) ? 0 : lockd__pacing_draw_outage_percent(client),
		.node = endpoint->node,
		.process = endpoint->process,
	};
	lockd__endpoint_failed(client, endpoint, failure, reason);
}

/* A refusal of a new connection resets the endpoint's node to 0. */
static bool is_superseded(const struct lockd__connection *connection) {
	const struct lockd__endpoint *endpoint = connection->endpoint;
	const struct lockd__endpoint *best = lockd__endpoint_of_node(connection->client, endpoint->silence.node);

	return !endpoint->used || endpoint->silence.connection != connection || endpoint->left ||
	       (endpoint->node != 0 && endpoint->node != endpoint->silence.node) || (best && best->greeted);
}

void lockd__silence_end(struct lockd__connection *connection) {
	struct lockd_client *client = connection->client;
	struct lockd__endpoint *endpoint = connection->endpoint;

	if (is_superseded(connection)) {
		lockd__connection_fail(connection, reason);
		return;
	}
	if (endpoint->connection)
		lockd__connection_fail_as(endpoint->connection, LOCKD__FAILURE_REPLACED, reason);
	endpoint->silence.connection = NULL;
	lockd__connection_attach(connection);
	endpoint->node = endpoint->silence.node;
	endpoint->process = endpoint->silence.process;
	lockd__endpoint_resume(client, endpoint);
}

int64_t lockd__silence_tick(struct lockd_client *client, int64_t now_us) {
	struct lockd__connection *connection, *next;
	int64_t next_us = LOCKD__NEVER;

	TAILQ_FOREACH_SAFE (connection, &client->connections, link, next) {
		int64_t end_us = connection->endpoint->silence.since_us + LIMIT_SILENCE_MS * 1000;

		if (!connection->silent)
			continue;
		if (end_us <= now_us || connection->broken || is_superseded(connection))
			lockd__connection_fail(connection, reason);
		else
			next_us = MIN(next_us, end_us);
	}
	return next_us;
}

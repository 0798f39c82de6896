/* SPDX-License-Identifier: Apache-2.0 */
#include "client-lib/src/transport/pacing.h"

#include "client-lib/src/base/clock.h"
#include "client-lib/src/client.h"

#include <sys/param.h>

enum {
	/* A status request or a refused connection costs at most this fraction of a handshake. */
	RETRY_DIVISOR = 16,
	/* Idle clients take this many spreads, so they use little of a node's capacity for handshakes. */
	IDLE_FACTOR = 25,
	/* The time left for a client without a session: about that of a default lease when its connection falls silent. */
	SESSIONLESS_US = 3000 * 1000,
	/* The same for a client that goes first, because it has many sessions or may be a gateway. */
	PREFERRED_US = 1000 * 1000,
	SESSIONS_MANY = 32,
	/* A silent connection delays a call by at most this time, however long the client's leases are. */
	CALL_DELAY_US_MAX = 2500 * 1000,
};

static int64_t draw_us(struct lockd_client *client, int64_t max_us) {
	return max_us > 0 ? lockd__client_jitter_us(client, max_us) : 0;
}

int64_t lockd__pacing_draw_us(struct lockd_client *client) {
	return draw_us(client, client->spread_us);
}

/* A holder stops this long before its lease ends. A fifth of the TTL covers the defaults of the library and lockctl. */
static int64_t margin_us(const struct lockd_session *session) {
	return (int64_t)MAX(session->whole->run.margin_ms, session->ttl_ms / 5) * 1000;
}

/* Returns the time until the first holder has to stop. */
static int64_t find_time_left_us(const struct lockd_client *client) {
	int64_t now_us = lockd__clock_us(), left_us = LOCKD__NEVER;
	const struct lockd__roll *roll;
	unsigned n = 0;

	TAILQ_FOREACH (roll, &client->rolls, link) {
		n += roll->n - roll->gone;
		for (uint32_t i = 0; i < roll->n && n <= SESSIONS_MANY; i++) {
			const struct lockd_session *session = roll->places[i].session;

			if (session && session->lease_us > now_us)
				left_us = MIN(left_us, session->lease_us - margin_us(session) - now_us);
		}
	}
	left_us = MAX(left_us, 0);
	if (n > SESSIONS_MANY || !RB_EMPTY(&client->leases.by_number))
		return MIN(left_us, PREFERRED_US);
	return left_us == LOCKD__NEVER ? SESSIONLESS_US : left_us;
}

int64_t lockd__pacing_retry_us(struct lockd_client *client) {
	if (client->spread_us == 0)
		return 0;
	return draw_us(client, MIN(client->spread_us / RETRY_DIVISOR, find_time_left_us(client) / 4));
}

/* The network is probably down, and the connections will recover with TCP's next retransmission. The pauses between
 * retransmissions double, so the client waits as long as it can, and keeps a sixth of the time for a new connection. */
int64_t lockd__pacing_outage_us(struct lockd_client *client) {
	int64_t max_us = MIN(MIN(client->spread_us, LIMIT_SILENCE_MS * 1000), find_time_left_us(client) / 6 * 5);

	return max_us - draw_us(client, max_us / 5);
}

bool lockd__pacing_is_idle(const struct lockd_client *client) {
	return client->requests == 0 && client->callers == 0 && RB_EMPTY(&client->sessions) &&
	       TAILQ_EMPTY(&client->observations) && TAILQ_EMPTY(&client->watches) &&
	       client->leases.held_until_us <= lockd__clock_us();
}

/* Otherwise the connection only prepares for the next change of the leader. */
static bool is_needed(const struct lockd_client *client, const struct lockd__endpoint *endpoint) {
	for (const struct lockd__group *group = client->groups; group < client->groups + client->n_groups; group++)
		if (group->leader.searching ||
		    (group->leader.expected != 0 && group->leader.expected == endpoint->node))
			return true;
	return endpoint->pinned > 0 || !lockd__endpoint_is_any_greeted(client);
}

int64_t lockd__pacing_dial_us(const struct lockd_client *client, const struct lockd__endpoint *endpoint) {
	const struct lockd__silence *silence = &endpoint->silence;
	int64_t due_us = endpoint->dial_us;

	if (silence->connection)
		due_us =
			MAX(due_us, silence->since_us + (client->requests > 0 ? MIN(silence->wait_us, CALL_DELAY_US_MAX)
									      : silence->wait_us));
	if (endpoint->spread_us == 0)
		return due_us;
	if (lockd__pacing_is_idle(client))
		return due_us + IDLE_FACTOR * endpoint->spread_us;
	return is_needed(client, endpoint) ? due_us : due_us + endpoint->spread_us;
}

/* SPDX-License-Identifier: Apache-2.0 */
#include "client-lib/src/transport/internal.h"

/* A new SYN is as cheap as a repeated one, and does not back off, so a racer waits only briefly for TCP. */
static int64_t find_end_us(const struct lockd__connection *connection) {
	if (connection->race && connection->phase == LOCKD__CONNECTING)
		return connection->phase_us + MAX(LOCKD__REACH_US, 2 * connection->front->round_trip_us);
	return connection->end_us;
}

static bool is_unwanted(const struct lockd__connection *connection) {
	const struct lockd__node *node = connection->node;

	if (connection->race)
		return !connection->race->is_on;
	return node && node->connection != connection && (node->id == 0 || node->has_left);
}

/* Closing a connection requests another tick, which then has the new demand. */
int64_t lockd__transport_tick(struct lockd__transport *transport, const struct lockd__demand *demand, int64_t now_us) {
	int64_t next_us, due_us;

	transport->demand = *demand;
	lockd__nodes_forget(transport);
	next_us = lockd__paths_tick(transport, now_us);
	due_us = lockd__races_tick(transport, now_us);
	next_us = MIN(next_us, due_us);
	LOCKD__EACH_CONNECTION (connection, transport) {
		if (connection->broken)
			lockd__connection_fail_as(connection, LOCKD__FAILURE_NO_MEMORY, "out of memory for a request");
		else if (is_unwanted(connection))
			lockd__connection_fail_as(connection, LOCKD__FAILURE_REPLACED, "");
		else if (find_end_us(connection) <= now_us)
			lockd__attempt_expire(connection);
	}
	LOCKD__EACH_CONNECTION (connection, transport)
		next_us = MIN(next_us, find_end_us(connection));
	return next_us;
}

/* SPDX-License-Identifier: Apache-2.0 */
#include "client-lib/src/rpc/drain.h"

#include "client-lib/src/base/clock.h"
#include "client-lib/src/client.h"

static void end_sent(struct lockd_client *client, struct lockd__request *request) {
	request->connection->draining = true;
	lockd__request_finish(client, request, LOCKD_CLOSED, 0, 0);
}

/* A connection delivers requests in order, so each one can raise the low-water mark past those before it. */
void lockd__drain_session(struct lockd_client *client, struct lockd_session *session) {
	struct lockd__request *request, *next;
	bool sent;

	do {
		(void)lockd__request_flush(client, lockd__clock_us());
		sent = false;
		TAILQ_FOREACH_SAFE (request, &session->requests, member, next) {
			if (request->state != LOCKD__SENT || lockd__request_type(request)->opens)
				continue;
			end_sent(client, request);
			sent = true;
		}
	} while (sent);
}

void lockd__drain_leases(struct lockd_client *client) {
	struct lockd__request *request, *next;
	bool sent;

	do {
		(void)lockd__request_flush(client, lockd__clock_us());
		sent = false;
		RB_FOREACH_SAFE (request, lockd__sent, &client->sent, next) {
			if (request->kind != LOCKD__LEASE)
				continue;
			end_sent(client, request);
			sent = true;
		}
	} while (sent);
}

void lockd__drain_note_reply(struct lockd__connection *connection, uint64_t frame_id) {
	if (!connection->draining || connection->drain_frame_id != frame_id)
		return;
	connection->draining = false;
	lockd__driver_signal(&connection->client->left);
}

static bool is_draining(const struct lockd_client *client) {
	const struct lockd__connection *connection;

	TAILQ_FOREACH (connection, &client->connections, link)
		if (connection->draining)
			return true;
	return false;
}

void lockd__drain_wait(struct lockd_client *client, int64_t deadline_us) {
	struct lockd__connection *connection;

	TAILQ_FOREACH (connection, &client->connections, link) {
		if (!connection->draining)
			continue;
		connection->drain_frame_id = client->next_frame_id++;
		lockd__leader_send_question(&client->groups[0], connection, connection->drain_frame_id,
					    lockd__clock_us());
	}
	while (is_draining(client) && lockd__clock_us() < deadline_us)
		lockd__driver_wait(client, &client->left, deadline_us);
}

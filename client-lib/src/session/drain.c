/* SPDX-License-Identifier: Apache-2.0 */
#include "client-lib/src/session/drain.h"

#include "client-lib/src/base/clock.h"
#include "client-lib/src/client.h"
#include "client-lib/src/session/lease_call.h"

/* The time before the deadline in which the nodes only have to read the remaining withdrawals. */
enum { LAST_SEND_US = 1000 * 1000 };

static void withdraw_in_session(struct lockd_session *session) {
	lockd__requests_withdraw(session->client, session, LOCKD_CLOSED);
	lockd__holds_give_back(session);
}

void lockd__drain_withdraw(struct lockd_client *client) {
	struct lockd_session *session;

	RB_FOREACH (session, lockd__sessions, &client->sessions)
		withdraw_in_session(session);
	/* A migrated session can have waiters in the cluster before the client has looked it up. */
	TAILQ_FOREACH (session, &client->guests, among_guests)
		if (session->opened == 0)
			withdraw_in_session(session);
	lockd__leases_close(client);
}

/* The program's own calls have ended, so a remaining release is the library's. The program has already waited for the
 * original of a copy. */
static bool is_withdrawal(const struct lockd__request *request) {
	const struct lockd_session *session = request->session;

	if (request->kind == LOCKD__LEASE) {
		const struct lockd__lease_call *call = (const struct lockd__lease_call *)request->command.body;

		return call->body.action != COMMAND__LEASE__ACTION__DECLARE && !call->is_copy;
	}
	if (!session || session->closing)
		return false;
	if (session->opened == 0 && (session->slot == LOCKD__NO_SLOT || session->state == LOCKD_EXPIRED))
		return false;
	return request->kind == LOCKD__CANCEL || request->kind == LOCKD__RELEASE || lockd__request_is_lookup(request);
}

static void end_in_session(struct lockd_session *session, bool keep_withdrawals) {
	struct lockd__request *request = TAILQ_FIRST(&session->requests);

	while (request) {
		if (keep_withdrawals && is_withdrawal(request)) {
			request = TAILQ_NEXT(request, member);
			continue;
		}
		lockd__request_finish(session->client, request, LOCKD_CLOSED, 0, 0);
		request = TAILQ_FIRST(&session->requests); /* one request can end others */
	}
}

static void end_requests(struct lockd_client *client, bool keep_withdrawals) {
	struct lockd__request *request, *next;
	struct lockd_session *session;

	/* Sub-sessions that are not open yet are found through their parent. */
	RB_FOREACH (session, lockd__sessions, &client->sessions)
		for (struct lockd_session *part = session; part; part = lockd__part_next(session, part))
			end_in_session(part, keep_withdrawals);
	for (struct lockd__group *group = client->groups; group < client->groups + client->n_groups; group++)
		RB_FOREACH_SAFE (request, lockd__waiting, &group->waiting, next)
			if (!keep_withdrawals || !is_withdrawal(request))
				lockd__request_finish(client, request, LOCKD_CLOSED, 0, 0);
	RB_FOREACH_SAFE (request, lockd__sent, &client->sent, next)
		if (!keep_withdrawals || !is_withdrawal(request))
			lockd__request_finish(client, request, LOCKD_CLOSED, 0, 0);
}

void lockd__drain_begin(struct lockd_client *client) {
	end_requests(client, true);
}

/* A connection delivers requests in order, so each one can raise the low-water mark past those before it. */
static void send_without_window(struct lockd_client *client) {
	struct lockd__request *request;

	(void)lockd__request_flush(client, lockd__clock_us());
	while ((request = RB_MIN(lockd__sent, &client->sent))) {
		request->connection->draining = true;
		lockd__request_finish(client, request, LOCKD_CLOSED, 0, 0);
		(void)lockd__request_flush(client, lockd__clock_us());
	}
}

static bool is_draining(const struct lockd_client *client) {
	const struct lockd__connection *connection;

	TAILQ_FOREACH (connection, &client->transport.connections, link)
		if (connection->draining)
			return true;
	return false;
}

void lockd__drain_finish(struct lockd_client *client, int64_t deadline_us) {
	struct lockd__connection *connection;

	while (client->requests > 0 && lockd__clock_us() < deadline_us - LAST_SEND_US)
		lockd__driver_wait(client, &client->handle.left, deadline_us - LAST_SEND_US);
	send_without_window(client);
	end_requests(client, false);

	TAILQ_FOREACH (connection, &client->transport.connections, link)
		if (connection->draining)
			connection->drain_frame_id = lockd__connection_ask(connection, 0);
	while (is_draining(client) && lockd__clock_us() < deadline_us)
		lockd__driver_wait(client, &client->handle.left, deadline_us);
}

void lockd__drain_note_reply(struct lockd__connection *connection, uint64_t frame_id) {
	if (!connection->draining || connection->drain_frame_id != frame_id)
		return;
	connection->draining = false;
	lockd__driver_signal(&connection->client->handle.left);
}

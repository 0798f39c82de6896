/* SPDX-License-Identifier: Apache-2.0 */
#include "client-lib/src/session/loss_diagnosis.h"

#include "client-lib/src/base/clock.h"
#include "client-lib/src/client.h"

#include <stdio.h>
#include <string.h>

enum {
	TENTH_US = 100 * 1000,
	RENEWAL_US = 2 * 1000 * 1000, /* enough for a running client to reconnect and renew */
};

static const char no_quorum[] = "no quorum confirmed the renewal", no_connection[] = "no connection to any node";
static const char no_memory[] = "the client ran out of memory", leader_unreached[] = LOCKD__LEADER_UNREACHED;

void lockd__loss_note_pause(struct lockd__pauses *pauses, int64_t now_us) {
	if (pauses->tick_due_us == 0 || now_us - TENTH_US < pauses->tick_due_us)
		return;
	pauses->end_us[pauses->count % LOCKD__PAUSES] = now_us;
	pauses->length_us[pauses->count++ % LOCKD__PAUSES] = now_us - pauses->tick_due_us;
	pauses->tick_due_us = now_us;
}

/* Whether the client has been out of contact with a leader that the other nodes still had. */
static bool has_missed_leader(const struct lockd_session *part, int64_t due_us) {
	const struct lockd__group *group = lockd__session_group(part);
	const struct lockd__connection *connection = lockd__leader_connection(group);

	return group->leader.cut_us > part->good_us || lockd__quorum_find_unreached_leader(group) ||
	       (connection && connection->heard_us <= due_us);
}

/* An open connection proves nothing, because the network may drop its packets. If there is a leader and all connections
 * are more recent than the last renewal, the client has only just reconnected. */
static const char *find_outage(const struct lockd_session *part, int64_t due_us) {
	const struct lockd__leader *leader = &lockd__session_group(part)->leader;
	const struct lockd__connection *connection;

	TAILQ_FOREACH (connection, &part->client->transport.connections, link)
		if (connection->node && connection->node->connection == connection && connection->heard_us > due_us &&
		    (leader->node == 0 || leader->doubted || connection->phase_us <= part->good_us))
			return has_missed_leader(part, due_us) ? leader_unreached : no_quorum;
	return no_connection;
}

void lockd__loss_record(struct lockd_session *part, int64_t now_us) {
	const int64_t interval_us = lockd__keepalive_interval_us(part->ttl_ms), due_us = part->good_us + interval_us;
	struct lockd__loss loss = {.is_final = part->state == LOCKD_EXPIRED};
	struct lockd__pauses *pauses = &part->client->pauses;
	int64_t paused_us = 0;

	if ((!loss.is_final && now_us < due_us + interval_us / 2) || part->whole->loss.is_final)
		return;
	lockd__loss_note_pause(pauses, now_us); /* this thread may have resumed before the one that ticks */
	for (size_t i = 0; i < LOCKD__PAUSES; i++)
		paused_us += pauses->end_us[i] > due_us ? pauses->length_us[i] : 0;
	if (part->whole->abandoned)
		loss.cause = LOCKD__ENDED_EARLY "one of the session's locks was revoked";
	else if (part->renewal_blocked)
		loss.cause = LOCKD__ENDED_EARLY "it blocked renewal after an admin operation or the maximum hold time";
	else if (loss.is_final && (now_us < part->lease_us || part->lease_us == 0))
		loss.cause = part->ended ? LOCKD__ENDED_EARLY "the session was ended" : no_memory;
	else if (2 * paused_us >= now_us - due_us)
		loss.paused_ds = (uint32_t)(paused_us / TENTH_US);
	if (!loss.cause && (loss.paused_ds == 0 || now_us - due_us - paused_us > RENEWAL_US))
		loss.cause =
			part->client->transport.no_memory_us > part->good_us ? no_memory : find_outage(part, due_us);
	part->whole->loss = loss;
}

struct lockd__loss lockd__loss_find(struct lockd_session *whole) {
	const int64_t lease_us = lockd__session_lease_us(whole);

	for (struct lockd_session *part = whole; part; part = lockd__part_next(whole, part))
		if (part->lease_us == lease_us && part->state != LOCKD_EXPIRED)
			lockd__loss_record(part, lockd__clock_us());
	return whole->loss;
}

static void describe(struct lockd__loss loss, const char *separator, const char *details, char *text, size_t n) {
	char pause[64] = "";

	if (loss.paused_ds > 0)
		(void)snprintf(pause, sizeof pause, "this process did not run for %u.%u s%s", loss.paused_ds / 10,
			       loss.paused_ds % 10, loss.cause ? "; " : "");
	(void)snprintf(text, n, "%s%s%s%s", pause, loss.cause ? loss.cause : "", *details ? separator : "", details);
}

static bool begins_with(const char *text, const char *prefix) {
	return strncmp(text, prefix, strlen(prefix)) == 0;
}

void lockd__loss_publish(struct lockd_client *client, const char *name, struct lockd__loss loss) {
	if (!loss.cause && loss.paused_ds == 0)
		return;
	if (loss.is_of_waiter && loss.cause && begins_with(loss.cause, LOCKD__ENDED_EARLY))
		loss.cause += strlen(LOCKD__ENDED_EARLY);
	client->error_order = client->next_order;
	describe(loss, loss.is_of_waiter ? "; lost its place in the queue for " : "; lost the lock ", name,
		 client->error, sizeof client->error);
}

bool lockd__loss_is_early(struct lockd__loss loss) {
	return loss.cause && begins_with(loss.cause, LOCKD__ENDED_EARLY);
}

void lockd_session_last_error(struct lockd_session *session, char *text, size_t n) {
	char details[LOCKD__REFUSAL_BYTES_MAX] = "";
	struct lockd__loss loss = {0};

	if (session && lockd__client_enter(session->client) == LOCKD_OK) {
		loss = lockd__loss_find(session);
		if (loss.cause == no_quorum || loss.cause == no_connection || loss.cause == leader_unreached)
			lockd__client_describe_nodes(session->client, details, sizeof details, 0);
		lockd__client_leave(session->client);
	}
	if (!text)
		return;
	/* The details can begin with the same cause. They can also name a leader although no node has been heard. */
	if ((loss.cause == no_quorum && begins_with(details, "no quorum")) ||
	    (loss.cause == leader_unreached && begins_with(details, leader_unreached)))
		describe((struct lockd__loss){.cause = details, .paused_ds = loss.paused_ds}, "", "", text, n);
	else if (loss.cause == no_connection && begins_with(details, leader_unreached))
		describe(loss, "", strchr(details, ';'), text, n);
	else
		describe(loss, "; ", details, text, n);
}

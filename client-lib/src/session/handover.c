/* SPDX-License-Identifier: Apache-2.0 */
/* Session handover. A successor inherits the predecessor's session in group 1 and then its sub-sessions, one at a time.
 * Each new sub-session is provisional: the cluster keeps its locks reserved under the predecessor's ID until the successor
 * has all of them and confirms. An attempt that fails at any point can therefore be repeated. */
#include "client-lib/src/base/clock.h"
#include "client-lib/src/client.h"

#include <stdlib.h>
#include <string.h>

/* Delay before asking a group again that has not yet been upgraded like group 1. */
enum { UPGRADE_RETRY_US = 50 * 1000 };

/* ---- The predecessor -------------------------------------------------------------------------------------------- */

/* The sub-sessions follow group 1, even if the caller has timed out. Those that are opened later get the same secret. */
static void end_entrust(struct lockd__request *request, enum lockd_status status) {
	struct lockd_session *whole = request->session, *part;
	bool has_memory = true;

	if (status != LOCKD_OK)
		return;
	free(whole->entrust.body);
	whole->entrust = request->command;
	request->command = (struct lockd__command){0};
	TAILQ_FOREACH (part, &whole->parts, part)
		has_memory = (part->state == LOCKD_EXPIRED || lockd__subsession_entrust(part)) && has_memory;
	if (!has_memory)
		request->status = LOCKD_NO_MEMORY;
}

static bool is_entrusting(const struct lockd_session *whole) {
	const struct lockd_session *part;

	TAILQ_FOREACH (part, &whole->parts, part)
		if (part->entrusting)
			return true;
	return false;
}

static enum lockd_status await_subsessions(struct lockd_session *whole, int64_t deadline_us) {
	while (is_entrusting(whole) && !lockd__session_is_closed(whole) && lockd__clock_us() < deadline_us)
		lockd__driver_wait(whole->client, &whole->resolved, deadline_us);
	if (TAILQ_EMPTY(&whole->parts))
		return LOCKD_OK;
	if (lockd__session_is_closed(whole) || whole->client->handle.closing)
		return LOCKD_CLOSED;
	return whole->state == LOCKD_EXPIRED ? LOCKD_SESSION_EXPIRED : is_entrusting(whole) ? LOCKD_DEADLINE : LOCKD_OK;
}

enum lockd_status lockd_session_entrust(struct lockd_session *session, const char *secret, uint32_t linger_ms,
					int timeout_ms) {
	int64_t deadline_us = lockd__clock_deadline_us(lockd__clock_us(), timeout_ms);
	struct lockd__request *request = NULL;
	enum lockd_status status;

	if (!session || timeout_ms < LOCKD_FOREVER || (secret && (!*secret || strlen(secret) > LIMIT_SECRET_BYTES_MAX)))
		return LOCKD_MISUSE;
	status = lockd__session_enter(session);
	if (status != LOCKD_OK)
		return status;
	status = lockd__session_status(session);
	if (status == LOCKD_OK &&
	    !(request = lockd__request_new_command(session, LOCKD__NO_SLOT, lockd__command_entrust(secret, linger_ms))))
		status = LOCKD_NO_MEMORY;
	if (request) {
		request->on_end = end_entrust;
		status = lockd__request_run(session, request, timeout_ms);
	}
	if (status == LOCKD_OK)
		status = await_subsessions(session, deadline_us);
	lockd__session_leave(session);
	return status;
}

/* ---- The successor ---------------------------------------------------------------------------------------------- */

struct attempt {
	struct lockd_client *client;
	const struct lockd_session_options *options;
	uint64_t from;
	const char *secret;
	int64_t deadline_us;
	struct lockd_session *session; /* NULL until the session in group 1 has been inherited */
};

static enum lockd_status open_successor(struct attempt *attempt) {
	Command__Inherit target = COMMAND__INHERIT__INIT;
	struct lockd__command command;

	target.from = attempt->from;
	target.scope = COMMAND__INHERIT__SCOPE__SESSION;
	command = lockd__command_inherit(&target, attempt->secret);
	if (!command.body)
		return LOCKD_NO_MEMORY;
	return lockd__session_open(attempt->client, attempt->options, NULL, command, attempt->deadline_us,
				   &attempt->session);
}

static enum lockd_status wait_a_moment(const struct attempt *attempt) {
	int64_t until_us = lockd__clock_us() + UPGRADE_RETRY_US;

	if (until_us >= attempt->deadline_us)
		return LOCKD_DEADLINE;
	while (lockd__clock_us() < until_us && !attempt->client->handle.closing)
		lockd__driver_wait(attempt->client, &attempt->client->handle.left, until_us);
	return LOCKD_OK;
}

/* `inherited` counts the sub-sessions that this attempt has inherited in the group. */
static enum lockd_status inherit_group(const struct attempt *attempt, uint32_t group, uint32_t *inherited) {
	Command__Inherit target = COMMAND__INHERIT__INIT;
	enum lockd_status status = LOCKD_OK;

	target.from = attempt->from;
	target.scope = COMMAND__INHERIT__SCOPE__SUBSESSION;
	target.client_hash = attempt->session->client_hash;
	while (status == LOCKD_OK) {
		if (attempt->session->state == LOCKD_EXPIRED)
			return LOCKD_SESSION_EXPIRED;
		target.inherited = *inherited;
		status = lockd__subsession_inherit(attempt->session, group,
						   lockd__command_inherit(&target, attempt->secret),
						   attempt->deadline_us);
		if (status == LOCKD_OK)
			++*inherited;
		else if (status == LOCKD_TOO_OLD)
			status = wait_a_moment(attempt);
	}
	return status == LOCKD_NOT_FOUND ? LOCKD_OK : status;
}

/* The search repeats after a slot move, which may have taken a sub-session to a group that was already searched. */
static enum lockd_status inherit_subsessions(const struct attempt *attempt) {
	const struct lockd_client *client = attempt->client;
	uint32_t inherited[LIMIT_GROUPS_MAX] = {0};
	enum lockd_status status = LOCKD_OK;
	uint64_t changes;

	if (client->n_groups == 1)
		return LOCKD_OK;
	do {
		changes = client->map.changes;
		for (uint32_t group = 1; status == LOCKD_OK && group <= client->n_groups; group++)
			status = inherit_group(attempt, group, &inherited[group - 1]);
	} while (status == LOCKD_OK && changes != client->map.changes);
	return status;
}

static bool is_listing(struct lockd_session *whole) {
	for (struct lockd_session *part = whole; part; part = lockd__part_next(whole, part))
		if (part->attention.inheriting)
			return true;
	return false;
}

/* Waits until every inherited lock has a hold, then confirms the sub-sessions in the background. */
static enum lockd_status complete(const struct attempt *attempt) {
	struct lockd_session *whole = attempt->session;

	while (lockd__session_status(whole) != LOCKD_SESSION_EXPIRED && is_listing(whole)) {
		int64_t until_us = whole->lease_us < attempt->deadline_us ? whole->lease_us : attempt->deadline_us;

		if (attempt->client->handle.closing)
			return LOCKD_CLOSED;
		if (lockd__clock_us() >= attempt->deadline_us)
			return LOCKD_DEADLINE;
		lockd__driver_wait(attempt->client, &whole->resolved, until_us);
	}
	if (attempt->client->handle.closing)
		return LOCKD_CLOSED;
	if (whole->state == LOCKD_EXPIRED)
		return LOCKD_SESSION_EXPIRED;
	for (struct lockd_session *part = whole; part; part = lockd__part_next(whole, part))
		if (!part->ended && !lockd__request_submit_own(part, LOCKD__NO_SLOT, lockd__command_confirm()))
			return LOCKD_NO_MEMORY;
	lockd__session_handed_over(whole, LOCKD_OK);
	return LOCKD_OK;
}

static enum lockd_status inherit_locks(const struct attempt *attempt) {
	enum lockd_status status = lockd__client_enter_blocking(attempt->client);

	if (status != LOCKD_OK)
		return status;
	status = inherit_subsessions(attempt);
	if (status == LOCKD_OK)
		status = complete(attempt);
	lockd__client_leave_blocking(attempt->client);
	return status;
}

static enum lockd_status inherit(struct attempt *attempt) {
	for (;;) {
		enum lockd_status status = open_successor(attempt);

		if (status != LOCKD_OK)
			return status == LOCKD_NOT_FOUND ? LOCKD_SESSION_EXPIRED : status;
		status = inherit_locks(attempt);
		if (status == LOCKD_OK)
			return LOCKD_OK;
		/* A detached provisional session can be inherited again at once. */
		(void)lockd_session_detach(attempt->session, 0);
		attempt->session = NULL;
		if (status != LOCKD_SESSION_EXPIRED)
			return status;
	}
}

enum lockd_status lockd_session_inherit(struct lockd_client *client, const struct lockd_session_options *options,
					const char *id, const char *secret, int timeout_ms,
					struct lockd_session **ret) {
	struct attempt attempt = {
		.client = client,
		.options = options,
		.from = lockd__session_read_id(id),
		.secret = secret,
		.deadline_us = lockd__clock_deadline_us(lockd__clock_us(), timeout_ms),
	};
	enum lockd_status status;

	if (!client || !ret || timeout_ms < LOCKD_FOREVER || (options && !lockd__session_is_label(options->label)) ||
	    attempt.from == 0 || !secret || !*secret || strlen(secret) > LIMIT_SECRET_BYTES_MAX)
		return LOCKD_MISUSE;
	/* The steps release the mutex in between. lockd_close() must wait for all of them. */
	status = lockd__client_enter_blocking(client);
	if (status != LOCKD_OK)
		return status;
	lockd__client_leave(client);

	status = inherit(&attempt);
	if (status == LOCKD_OK)
		*ret = attempt.session;

	lockd__driver_lock(client);
	lockd__client_leave_blocking(client);
	return status;
}

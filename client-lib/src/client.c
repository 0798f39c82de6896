/* SPDX-License-Identifier: Apache-2.0 */
#include "client-lib/src/client.h"
#include "client-lib/src/base/clock.h"
#include "client-lib/src/base/decode.h"
#include "client-lib/src/base/text.h"
#include "client-lib/src/session/drain.h"

#include "api/frame.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* Longest time between two ticks while there are leases. The driver sleeps on the monotonic clock, which stops while
 * the machine is suspended, whereas leases continue. */
enum { SLEEP_US_MAX = 1000 * 1000 };

/* ---- Turns of the handle's thread ------------------------------------------------------------------------------- */

void lockd__client_requeue(struct lockd_client *client, const struct lockd__group *group,
			   const struct lockd__connection *connection) {
	lockd__keepalive_forget(client, group, connection);
	lockd__request_put_back(client, group, connection);
	lockd__observe_put_back(client, group, connection);
	lockd__attend_put_back(client, group, connection);
	lockd__watch_put_back(client, group, connection);
}

static int64_t earlier(int64_t a_us, int64_t b_us) {
	return a_us < b_us ? a_us : b_us;
}

static int64_t tick_transport(struct lockd_client *client, int64_t now_us) {
	const struct lockd__demand demand = lockd__demand_find(client, now_us);

	return lockd__transport_tick(&client->transport, &demand, now_us);
}

/* A client that is closing only keeps the leaders reachable for its withdrawals (session/drain.h). */
static int64_t tick_closing(struct lockd_client *client, int64_t now_us) {
	int64_t next_us;

	if (client->requests == 0)
		return LOCKD__NEVER;
	next_us = tick_transport(client, now_us);
	next_us = earlier(next_us, lockd__request_flush(client, now_us));
	return earlier(next_us, lockd__leader_tick(client, now_us));
}

int64_t lockd__client_tick(struct lockd_client *client) {
	int64_t now_us = lockd__clock_us(), next_us;

	client->handle.kicked = false;
	if (client->handle.closing)
		return tick_closing(client, now_us);
	lockd__loss_note_pause(&client->pauses, now_us);
	next_us = lockd__session_tick(client, now_us);
	next_us = earlier(next_us, lockd__signals_tick(client, now_us));
	next_us = earlier(next_us, lockd__calls_tick(client, now_us));
	next_us = earlier(next_us, lockd__idle_sessions_tick(client, now_us));
	next_us = earlier(next_us, lockd__guests_tick(client, now_us));
	lockd__detaches_tick(client);
	next_us = earlier(next_us, tick_transport(client, now_us));
	next_us = earlier(next_us, lockd__keepalive_tick(client, now_us));
	next_us = earlier(next_us, lockd__leases_tick(client, now_us));
	next_us = earlier(next_us, lockd__timeouts_tick(client, now_us));
	next_us = earlier(next_us, lockd__request_tick(client, now_us));
	next_us = earlier(next_us, lockd__request_flush(client, now_us));
	next_us = earlier(next_us, lockd__observe_flush(client, now_us));
	next_us = earlier(next_us, lockd__attend_flush(client, now_us));
	next_us = earlier(next_us, lockd__watch_flush(client, now_us));
	next_us = earlier(next_us, lockd__leader_tick(client, now_us));
	if (!RB_EMPTY(&client->sessions))
		next_us = earlier(next_us, now_us + SLEEP_US_MAX);
	client->pauses.tick_due_us = next_us > now_us ? next_us : now_us;
	return next_us;
}

/* ---- The transport's events ------------------------------------------------------------------------------------- */

void lockd__on_connection_lost(struct lockd__connection *connection) {
	if (connection->dead)
		lockd__client_requeue(connection->client, NULL, connection);
	lockd__leader_gone(connection->client, connection);
}

void lockd__on_connection_resumed(struct lockd__connection *connection) {
	struct lockd_client *client = connection->client;

	for (size_t i = 0; i < client->n_groups; i++)
		if (client->groups[i].leader.node == 0)
			lockd__leader_hint(&client->groups[i], connection->node->leaders[i]);
}

/* Which group has answered. Of several only those who wait can say; NULL: nobody does. */
static struct lockd__group *find_answering(struct lockd_client *client, uint64_t id) {
	struct lockd__request key = {.frame_id = id}, *request;

	if (client->n_groups == 1)
		return &client->groups[0];
	request = RB_FIND(lockd__sent, &client->sent, &key);
	return request ? request->home : NULL;
}

/* The reply to a keep-alive or a subscription has no `answering` group, and counts for all groups that the node leads. */
static void reset_hops(struct lockd_client *client, struct lockd__group *answering, uint32_t node) {
	struct lockd__group *end = answering ? answering + 1 : client->groups + client->n_groups;

	for (struct lockd__group *group = answering ? answering : client->groups; group < end; group++)
		if (group->leader.node == node)
			group->leader.hops = 0;
}

static void take_reply(struct lockd_client *client, struct lockd__connection *connection, uint64_t id,
		       const Client__Reply *reply, const uint8_t *body, size_t body_bytes) {
	struct lockd__group *group = find_answering(client, id);

	lockd__drain_note_reply(connection, id);
	lockd__connection_note_reply(connection, id);
	if (group && reply->revision > group->seen)
		group->seen = reply->revision;
	if (reply->status != LOCKD_NOT_LEADER && reply->status != LOCKD_LEADER_CHANGED)
		reset_hops(client, group, connection->node->id);
	/* What nobody waits for is the answer to an earlier transmission, or to a request that was given up. */
	(void)(lockd__keepalive_answered(client, connection, id, reply) ||
	       lockd__leader_answered(client, connection, id, reply) ||
	       lockd__observe_answered(client, connection, id, reply) ||
	       lockd__attend_answered(client, connection, id, reply) ||
	       lockd__watch_answered(client, connection, id, reply) ||
	       lockd__request_answered(client, connection, id, reply, body, body_bytes));
	if (lockd__request_any_waits(client))
		(void)lockd__request_flush(client, lockd__clock_us());
}

static void take_event(struct lockd_client *client, uint64_t id, const Client__Event *event) {
	if (!lockd__attend_event(client, id, event) && !lockd__watch_event(client, id, event))
		lockd__observe_event(client, id, event);
}

void lockd__on_frame(struct lockd__connection *connection, uint8_t type, uint64_t id, const uint8_t *body,
		     size_t body_bytes) {
	struct lockd_client *client = connection->client;
	const bool greeted = connection->state >= LOCKD__ON_PROBATION;
	const ProtobufCMessageDescriptor *schema = NULL;
	const void *message = NULL;
	int r;

	if (type == FRAME_HELLO_REPLY && id == 0)
		schema = &client__hello_reply__descriptor;
	else if (type == FRAME_REPLY && greeted)
		schema = &client__reply__descriptor;
	else if (type == FRAME_EVENT && greeted)
		schema = &client__event__descriptor;

	r = schema ? lockd__decode(&client->arena, schema, body, body_bytes, &message) : -EBADMSG;
	if (r == -ENOMEM)
		lockd__connection_fail_as(connection, LOCKD__FAILURE_NO_MEMORY, "out of memory for a reply");
	else if (r < 0)
		lockd__connection_fail(connection, "the server sent an invalid message; check that this is a lockd client port");
	else if (type == FRAME_HELLO_REPLY)
		lockd__leader_take_greeting(client, connection, message);
	else if (type == FRAME_REPLY)
		take_reply(client, connection, id, message, body, body_bytes);
	else
		take_event(client, id, message);
}

/* ---- Opening ---------------------------------------------------------------------------------------------------- */

static void init_queues(struct lockd_client *client) {
	lockd__groups_init(client);
	RB_INIT(&client->sent);
	TAILQ_INIT(&client->sent_anywhere);
	TAILQ_INIT(&client->finished);
	TAILQ_INIT(&client->calls.due);
	client->timeouts.tick_us = LOCKD__NEVER;
	TAILQ_INIT(&client->nowait.releases);
	TAILQ_INIT(&client->nowait.closes);
	RB_INIT(&client->sessions);
	TAILQ_INIT(&client->changed);
	TAILQ_INIT(&client->rolls);
	TAILQ_INIT(&client->guests);
	TAILQ_INIT(&client->keepalives);
	TAILQ_INIT(&client->observations);
	TAILQ_INIT(&client->eventful);
	RB_INIT(&client->subscribed);
	RB_INIT(&client->unsubscribed);
	TAILQ_INIT(&client->attending.unsent);
	TAILQ_INIT(&client->notices);
	TAILQ_INIT(&client->recalled);
	TAILQ_INIT(&client->watches);
	TAILQ_INIT(&client->newsful);
	RB_INIT(&client->streams);
	arena_init(&client->arena);
	client->handle.next_frame_id = 1;
}

void lockd__client_free(struct lockd_client *client) {
	arena_deinit(&client->arena);
	free(client->owner);
	free(client->host);
	free(client);
}

enum lockd_status lockd__client_new(const char *endpoints, const char *owner, const char *host, uint32_t pid,
				    struct lockd_client **ret) {
	struct lockd_client *client = calloc(1, sizeof *client);
	enum lockd_status status = LOCKD_OK;

	if (!client)
		return LOCKD_NO_MEMORY;
	init_queues(client);
	lockd__driver_random(&client->handle.seed, sizeof client->handle.seed);
	client->handle.pid = pid;
	client->owner = strdup(owner);
	client->host = strdup(host);
	client->handle.kicked = true;
	client->close_wait_us = LOCKD__NOWAIT_DRAIN_US;
	if (lockd__transport_init(&client->transport, client, endpoints) < 0)
		status = LOCKD_MISUSE;
	else if (!client->owner || !client->host)
		status = LOCKD_NO_MEMORY;

	if (status == LOCKD_OK)
		*ret = client;
	else
		lockd__client_free(client);
	return status;
}

/* ---- Closing ---------------------------------------------------------------------------------------------------- */

static void free_what_is_left(struct lockd_client *client) {
	struct lockd_session *session;
	struct lockd_observation *observation;
	struct lockd_watcher *watch;

	lockd__keepalive_forget(client, NULL, NULL);
	while ((session = RB_MIN(lockd__sessions, &client->sessions)))
		lockd__session_free(session);
	while ((observation = TAILQ_FIRST(&client->observations)))
		lockd__observe_free(observation);
	while ((watch = TAILQ_FIRST(&client->watches)))
		lockd__watch_free(watch);
}

void lockd_close(struct lockd_client *client) {
	struct lockd__connection *connection;
	struct lockd_session *session;
	int64_t deadline_us;

	if (!client || lockd__client_enter_blocking(client) != LOCKD_OK)
		return;
	/* The function of lockd_run() may have called exit(). Closing would wait for that function. */
	if (lockd__signals_is_runner(client)) {
		lockd__client_leave_blocking(client);
		return;
	}
	deadline_us = lockd__clock_us() + client->close_wait_us;
	lockd__calls_drain(client, deadline_us);
	lockd__idle_sessions_close(client);
	lockd__nowait_drain(client, deadline_us);
	client->handle.callers--;
	lockd__drain_withdraw(client);
	client->handle.closing = true;
	lockd__signals_update_all(client);
	lockd__calls_interrupt(client);
	lockd__drain_begin(client);
	RB_FOREACH (session, lockd__sessions, &client->sessions)
		lockd__driver_signal(&session->resolved);
	lockd__driver_signal(&client->handle.left);
	while (client->handle.callers > 0)
		lockd__driver_wait(client, &client->handle.left, LOCKD__NEVER);
	lockd__drain_finish(client, deadline_us);
	while ((connection = TAILQ_FIRST(&client->transport.connections)))
		lockd__connection_fail(connection, "the handle was closed");
	if (client->polled)
		lockd__callbacks_complete(client, NULL);
	while (client->handle.calling || !TAILQ_EMPTY(&client->finished) || !LIST_EMPTY(&client->calls.all))
		lockd__driver_wait(client, &client->handle.left, LOCKD__NEVER);
	free_what_is_left(client);
	lockd__driver_stop(client);
	lockd__client_free(client);
}

/* ---- Errors ----------------------------------------------------------------------------------------------------- */

static size_t append(char *text, size_t n, size_t at, const char *format, const char *a, const char *b) {
	int r = snprintf(at < n ? text + at : NULL, at < n ? n - at : 0, format, a, b);

	return r < 0 ? at : at + (size_t)r;
}

static bool is_doubted(const struct lockd_client *client, uint32_t leader) {
	for (const struct lockd__group *group = client->groups; group < client->groups + client->n_groups; group++)
		if (group->leader.doubted && group->leader.node == leader)
			return true;
	return false;
}

/* Returns what is wrong with a path, or NULL. */
static const char *complaint(struct lockd_client *client, const struct lockd__path *path) {
	struct lockd__transport *transport = &client->transport;
	const struct lockd__node *node = lockd__node_find(transport, path->node);
	const bool is_connected = lockd__nodes_any_connected(transport);

	/* If no tunnel works, the URLs have the cause. */
	if (path->kind == (is_connected ? LOCKD__PATH_GATEWAY : LOCKD__PATH_TUNNEL) ||
	    (node && node->has_left && transport->demand.has_leader))
		return NULL;
	if (!node || !node->connection || path->is_refusing) {
		if (path->error[0])
			return path->error;
		/* Where the cluster has answered, nothing hangs on who else has not. */
		return lockd__path_find_connection(transport, path) && !client->error[0] ? "no answer yet" : NULL;
	}
	if (path != lockd__node_find_path(transport, node))
		return NULL;
	if (is_doubted(client, node->id) && node->connection->owes_answer)
		return "the leader does not answer";
	/* With a leader the others do without it. */
	return node->is_disk_full && client->groups[0].leader.node == 0 ? "the disk is full" : NULL;
}

/* A revocation is signed by the CA, so one node's report is enough. Any other rejection can be a fault of that node, so
 * it needs a majority. A node that has not been tried yet may still accept the certificate. */
static bool is_rejected(struct lockd_client *client) {
	bool rejected = false, revoked = false;
	unsigned n_refusing = 0, n_unknown = 0;

	if (lockd__nodes_any_connected(&client->transport))
		return false;
	LOCKD__EACH_PATH (path, &client->transport) {
		const struct lockd__node *node = lockd__node_find(&client->transport, path->node);

		if (path->kind == LOCKD__PATH_TUNNEL)
			continue;
		if (!path->error[0] && lockd__path_find_connection(&client->transport, path))
			return false;
		revoked = revoked || path->failure == LOCKD__FAILURE_REVOKED;
		rejected = rejected || path->failure == LOCKD__FAILURE_REJECTED;
		if (path->failure == LOCKD__FAILURE_REJECTED || path->failure == LOCKD__FAILURE_TLS_SETTINGS)
			n_refusing++;
		else if (!(node && node->has_left) && (path->is_given || path->is_reached))
			n_unknown++; /* a load balancer hides the other learned addresses */
	}
	return revoked || (rejected && n_refusing > n_unknown);
}

/* One node with the wrong TLS settings must not end a campaign while the others are down. */
static bool all_nodes_need_other_tls_files(struct lockd_client *client) {
	LOCKD__EACH_PATH (path, &client->transport)
		if (path->kind != LOCKD__PATH_UNUSED && path->failure != LOCKD__FAILURE_TLS_SETTINGS)
			return false;
	return !lockd__nodes_any_connected(&client->transport);
}

bool lockd__client_is_shut_out(struct lockd_client *client) {
	return client->credentials_unusable || all_nodes_need_other_tls_files(client) || is_rejected(client);
}

int lockd_is_rejected(struct lockd_client *client) {
	bool rejected;

	if (!client || lockd__client_enter(client) != LOCKD_OK)
		return 0;
	rejected = is_rejected(client);
	lockd__client_leave(client);
	return rejected;
}

bool lockd__client_is_cluster_replaced(struct lockd_client *client) {
	/* Longer than an election, so that a stale address of another cluster does not make ours look replaced. */
	enum { REPLACED_US = 5 * 1000 * 1000 };

	for (const struct lockd__group *group = client->groups; group < client->groups + client->n_groups; group++)
		if (group->leader.node != 0 || lockd__clock_us() - group->leader.lost_us < REPLACED_US)
			return false;
	/* Only an endpoint counts, because a new client would start from those. */
	LOCKD__EACH_PATH (path, &client->transport)
		if (path->is_given && path->failure == LOCKD__FAILURE_FOREIGN)
			return true;
	return false;
}

int lockd_is_replaced(struct lockd_client *client) {
	bool replaced;

	if (!client || lockd__client_enter(client) != LOCKD_OK)
		return 0;
	replaced = lockd__client_is_cluster_replaced(client);
	lockd__client_leave(client);
	return replaced;
}

/* Only the first group without a quorum is reported, because the others usually lack the same nodes. */
static const struct lockd__group *find_quorum_loss(const struct lockd_client *client, char *text, size_t n) {
	for (const struct lockd__group *group = client->groups; group < client->groups + client->n_groups; group++)
		if (lockd__quorum_describe_loss(group, text, n))
			return group;
	return NULL;
}

void lockd_last_error(struct lockd_client *client, char *text, size_t n) {
	if (!text || n == 0)
		return;
	text[0] = '\0';
	if (!client || lockd__client_enter(client) != LOCKD_OK)
		return;
	if (lockd__client_is_caller(client) && client->callback_limit)
		(void)snprintf(text, n, "%s", client->callback_limit);
	else
		lockd__client_describe_nodes(client, text, n, append(text, n, 0, "%s%s", client->error, ""));
	lockd__client_leave(client);
	lockd__text_make_printable(text); /* it may end within a character */
}

void lockd__client_describe_nodes(struct lockd_client *client, char *text, size_t n, size_t at) {
	char loss[2 * LOCKD__ERROR_BYTES_MAX];
	const bool greeted = lockd__nodes_any_connected(&client->transport);
	const struct lockd__group *lost = greeted ? find_quorum_loss(client, loss, sizeof loss) : NULL;
	const struct lockd__node *leader = lost ? lockd__quorum_find_unreached_leader(lost) : NULL;
	const char *ignored = greeted ? NULL : client->ignored_settings;

	if (lost)
		at = append(text, n, at, "%s%s", at ? "; " : "", loss);
	LOCKD__EACH_PATH (path, &client->transport) {
		/* `loss` has the leader's. */
		const char *what = leader && path->node == leader->id ? NULL : complaint(client, path);

		if (what)
			at = append(text, n, at, at ? "; %s: %s" : "%s: %s", path->address, what);
		if (what && ignored) { /* before the other nodes, which can fill the buffer */
			at = append(text, n, at, "%s%s", ignored, "");
			ignored = NULL;
		}
	}
	for (struct lockd__group *group = client->groups; greeted && group < client->groups + client->n_groups; group++) {
		char number[16] = "";

		if (group->leader.node != 0 || (lost == client->groups && group != lost) ||
		    lockd__quorum_find_unreached_leader(group))
			continue;
		if (client->n_groups > 1)
			(void)snprintf(number, sizeof number, " in group %u", group->number);
		/* Of further ones the leader may be known and not be connected yet, since nobody has asked for it. */
		if (group->number == LOCKD__GROUP_MEMBERS || group->leader.expected == 0)
			at = append(text, n, at, at ? "; %s%s" : "%s%s", "no leader", number);
	}
}

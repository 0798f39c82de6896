/* SPDX-License-Identifier: Apache-2.0 */
#include "client.h"
#include "clock.h"
#include "message.h"
#include "stages.h"

#include <assert.h>
#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum {
	RETRY_US_MIN = 10 * 1000,
	RETRY_US_MAX = 1000 * 1000,
	/* A node that has not answered a read for so long, which any other can answer too, hangs or lags. Since all
	   of them may be slow, or the way to them is, the next one has twice as long, up to so many times. */
	READ_US = 1000 * 1000,
	READ_DOUBLINGS_MAX = 3,
	/* How many more requests may be under way once all that are have been answered. */
	ROOM_PER_ROUND = 16,
	/* A slot that is on its way arrives within a commit, as a rule. */
	MOVED_US = 1000,
	MOVED_DOUBLINGS_MAX = 6,
};

int lockd__request_compare(const struct lockd__request *a, const struct lockd__request *b);
int lockd__request_compare(const struct lockd__request *a, const struct lockd__request *b) {
	return (a->frame_id > b->frame_id) - (a->frame_id < b->frame_id);
}

RB_GENERATE(lockd__sent, lockd__request, node, lockd__request_compare)

int lockd__request_compare_waiting(const struct lockd__request *a, const struct lockd__request *b);
int lockd__request_compare_waiting(const struct lockd__request *a, const struct lockd__request *b) {
	if (a->retry_us != b->retry_us)
		return a->retry_us < b->retry_us ? -1 : 1;
	return (a->order > b->order) - (a->order < b->order);
}

RB_GENERATE(lockd__waiting, lockd__request, node, lockd__request_compare_waiting)

/* ---- Making ----------------------------------------------------------------------------------------------------- */

/* With its texts in one piece of memory. */
struct lockd__request *lockd__request_new(struct lockd_client *client, struct lockd_session *session,
					  enum lockd__request_kind kind, const char *name, const char *value) {
	size_t name_bytes = (name ? strlen(name) : 0) + 1, value_bytes = (value ? strlen(value) : 0) + 1;
	/* Not by calloc(), which passes by what the thread has just freed: a request like this one. */
	struct lockd__request *request = malloc(sizeof *request + name_bytes + value_bytes);

	if (!request)
		return NULL;
	*request = (struct lockd__request){
		.kind = kind,
		.session = session,
		.order = client->next_order++,
		.slot = name && *name && kind != LOCKD__LIST ? lockd_slot_of(name) : LOCKD__NO_SLOT,
		.one_group = client->n_groups == 1,
		.name = request->texts,
		.value = request->texts + name_bytes,
	};
	memcpy(request->texts, name ? name : "", name_bytes);
	memcpy(request->texts + name_bytes, value ? value : "", value_bytes);
	if (kind == LOCKD__ACQUIRE) {
		request->spare = lockd__request_new(client, session, LOCKD__CANCEL, NULL, NULL);
		if (!request->spare) {
			lockd__request_free(request);
			return NULL;
		}
		request->spare->slot = request->slot;
	}
	return request;
}

struct lockd__request *lockd__request_new_numbered(struct lockd_session *session, enum lockd__request_kind kind,
						   const char *name, const char *value) {
	struct lockd__request *request = lockd__request_new(session->client, session, kind, name, value);

	if (!request)
		return NULL;
	request->number = lockd__session_number(session);
	if (!request->number) {
		lockd__request_free(request);
		return NULL;
	}
	return request;
}

struct lockd__request *lockd__request_new_command(struct lockd_session *session, uint32_t slot, struct lockd__command command) {
	struct lockd__request *request = NULL;

	if (command.body)
		request = lockd__request_new_numbered(session, LOCKD__RELEASE, NULL, NULL);
	if (!request) {
		free(command.body);
		return NULL;
	}
	request->command = command;
	request->slot = slot;
	return request;
}

void lockd__request_free(struct lockd__request *request) {
	if (request->spare)
		lockd__request_free(request->spare);
	free(request->command.body);
	lockd__stages_free(request->stages);
	if (request->hold && !request->hold_done && request->state != LOCKD__FINISHED)
		lockd__hold_free(request->hold);
	free(request->leavings);
	free(request->after);
	free(request);
}

/* Of a session all requests go to its group. */
static struct lockd__group *find_home(struct lockd_client *client, const struct lockd__request *request) {
	if (!request->session && request->slot != LOCKD__NO_SLOT)
		return lockd__group_of_slot(client, request->slot);
	return lockd__group_find(client, request->session ? request->session->group : request->group);
}

static void wait_again(struct lockd__request *request, int64_t retry_us) {
	request->state = LOCKD__WAITING;
	request->connection = NULL;
	request->retry_us = retry_us;
	RB_INSERT(lockd__waiting, &request->home->waiting, request);
}

/* Lets those be sent again whose time has come. When the next one's comes. */
static int64_t take_due(struct lockd__group *group, int64_t now_us) {
	struct lockd__request key = {.retry_us = 1}, *request;

	while ((request = RB_NFIND(lockd__waiting, &group->waiting, &key))) {
		if (request->retry_us > now_us)
			return request->retry_us;
		RB_REMOVE(lockd__waiting, &group->waiting, request);
		wait_again(request, 0);
	}
	return LOCKD__NEVER;
}

bool lockd__request_any_waits(const struct lockd_client *client) {
	for (const struct lockd__group *group = client->groups; group < client->groups + client->n_groups; group++)
		if (!RB_EMPTY(&group->waiting))
			return true;
	return false;
}

void lockd__requests_place(struct lockd_client *client) {
	struct lockd__request *request, *next;

	for (struct lockd__group *group = client->groups; group < client->groups + LIMIT_GROUPS_MAX; group++)
		RB_FOREACH_SAFE (request, lockd__waiting, &group->waiting, next) {
			if (request->session || find_home(client, request) == group)
				continue;
			RB_REMOVE(lockd__waiting, &group->waiting, request);
			request->home = find_home(client, request);
			wait_again(request, request->retry_us);
		}
}

static bool needs_leader(const struct lockd__request *request) {
	return !request->endpoint && !request->anywhere;
}

bool lockd__request_is_patient(const struct lockd__request *request) {
	return request->kind == LOCKD__CHANGE_MEMBERS || request->kind == LOCKD__TRANSFER_LEADER ||
	       request->kind == LOCKD__BACKUP;
}

/* Whether a leader that is well answers without waiting for anybody else. */
static bool is_prompt(const struct lockd__request *request) {
	return needs_leader(request) && !lockd__request_is_patient(request) &&
	       (request->kind != LOCKD__ACQUIRE || request->wait_ms == 0);
}

/* It becomes one more, or one fewer, of what the client counts. */
static void count(struct lockd_client *client, const struct lockd__request *request, unsigned one) {
	client->requests += one;
	if (!needs_leader(request))
		client->leaderless += one;
	if (lockd__request_is_patient(request))
		request->home->patient += one;
	if (request->endpoint)
		request->endpoint->pinned += one;
}

void lockd__request_submit(struct lockd_client *client, struct lockd__request *request) {
	if (request->session)
		TAILQ_INSERT_TAIL(&request->session->requests, request, member);
	request->home = find_home(client, request);
	wait_again(request, 0);
	count(client, request, 1);
	/* A call of several requests may come to its next one while the handle is being closed. */
	if (client->closing) {
		lockd__request_finish(client, request, LOCKD_CLOSED, 0, 0);
		return;
	}
	if (request->home->leader.node == 0)
		lockd__endpoint_want(client);
	if (request->home->leader.node == 0 || !needs_leader(request))
		lockd__client_kick(client);
	(void)lockd__request_flush(client, lockd__clock_us());
}

bool lockd__request_submit_own(struct lockd_session *session, uint32_t slot, struct lockd__command command) {
	struct lockd__request *request = NULL;

	if (command.body)
		request = lockd__request_new(session->client, session, LOCKD__RELEASE, NULL, NULL);
	if (!request) {
		free(command.body);
		return false;
	}
	request->command = command;
	request->slot = slot;
	lockd__request_submit(session->client, request);
	return true;
}

/* ---- Waiting for the window ------------------------------------------------------------------------------------- */
/* What the window has no room for stands aside, so that sending costs no more with many requests than with few. */

static struct lockd__requests *blocked_queue(struct lockd__request *request) {
	return &request->session->blocked[request->kind == LOCKD__RELEASE];
}

static bool is_admitted(const struct lockd__request *request) {
	if (!request->session || request->kind == LOCKD__OPEN)
		return true;
	if (request->sequence)
		return request->session->opened > 0;
	return lockd__session_admits(request->session, request);
}

static void stop_waiting(struct lockd__request *request) {
	if (request->blocked)
		TAILQ_REMOVE(blocked_queue(request), request, link);
	else
		RB_REMOVE(lockd__waiting, &request->home->waiting, request);
}

static void block(struct lockd__request *request) {
	struct lockd__requests *queue = blocked_queue(request);
	struct lockd__request *last = TAILQ_LAST(queue, lockd__requests), *behind;

	RB_REMOVE(lockd__waiting, &request->home->waiting, request);
	request->blocked = true;
	if (!last || last->order < request->order) {
		TAILQ_INSERT_TAIL(queue, request, link);
		return;
	}
	/* It was among the first before. */
	behind = TAILQ_FIRST(queue);
	while (behind->order < request->order)
		behind = TAILQ_NEXT(behind, link);
	TAILQ_INSERT_BEFORE(behind, request, link);
}

/* Takes the first ones back if there is room. false: there is not. */
static bool unblock(struct lockd_client *client, struct lockd_session *session) {
	struct lockd__request *request;
	bool moved = false;

	if (session->closing || client->closing || session->state == LOCKD_EXPIRED)
		return false;
	for (unsigned i = 0; i < 2; i++) {
		request = TAILQ_FIRST(&session->blocked[i]);
		if (!request || !lockd__session_admits(session, request))
			continue;
		TAILQ_REMOVE(&session->blocked[i], request, link);
		request->blocked = false;
		wait_again(request, 0);
		moved = true;
	}
	if (moved)
		lockd__client_kick(client);
	return moved;
}

/* ---- Sending ---------------------------------------------------------------------------------------------------- */

/* A retry of OPEN finds the session that an earlier transmission opened, whose lease began as early as that one. When
 * too much of it may be gone, a session under another nonce is better; the first one expires, holding nothing. */
static void choose_nonce(struct lockd__request *request, int64_t now_us) {
	request->map_changes = request->session->client->map.changes;
	/* A guest has its name, and every answer renews it. */
	if (request->slot != LOCKD__NO_SLOT) {
		memcpy(request->nonce, request->session->nonce, sizeof request->nonce);
		request->nonce_us = now_us;
		return;
	}
	if (request->nonce_us && !request->command.body &&
	    now_us - request->nonce_us < (int64_t)request->session->ttl_ms * 1000 / 4)
		return;
	/* What was taken over once is found under that nonce only, and every answer to it renews the session. */
	if (request->nonce_us && request->command.body) {
		request->nonce_us = now_us;
		return;
	}
	request->nonce_us = now_us;
	lockd__session_draw_nonce(request->nonce);
}

static void transmit(struct lockd_client *client, struct lockd__request *request, struct lockd__connection *connection,
		     int64_t now_us) {
	struct lockd_session *session = request->session;

	RB_REMOVE(lockd__waiting, &request->home->waiting, request);
	request->state = LOCKD__SENT;
	request->frame_id = client->next_frame_id++;
	request->connection = connection;
	request->sent_us = now_us;
	RB_INSERT(lockd__sent, &client->sent, request);
	request->home->sent++;
	request->home->prompt += is_prompt(request);

	if (request->kind == LOCKD__OPEN) {
		choose_nonce(request, now_us);
	} else if (request->kind == LOCKD__TRANSFER_LEADER && !request->in_doubt) {
		request->leader_node = request->home->leader.node;
	} else if (session && request->sequence == 0) {
		request->sequence = session->next_sequence++;
		TAILQ_INSERT_TAIL(&session->open, request, open);
	}
	lockd__message_send(client, request);
}

/* What the connection or a busy leader has no room for waits. */
static bool has_room(const struct lockd__group *group, const struct lockd__connection *connection) {
	return lockd__connection_has_room(connection) && group->prompt < group->prompt_max;
}

static bool may_go(const struct lockd__request *request, const struct lockd__connection *connection) {
	/* The cancellation speaks for an acquire that is being given up. */
	if (request->kind == LOCKD__ACQUIRE && request->cancel)
		return false;
	if (!connection)
		return false;
	return is_prompt(request) ? has_room(request->home, connection) : lockd__connection_has_room(connection);
}

/* Where it can go, as things are; NULL: nowhere. */
static struct lockd__connection *destination(const struct lockd__request *request, struct lockd__connection *leader) {
	const struct lockd__endpoint *endpoint = request->endpoint;

	if (needs_leader(request))
		return leader;
	if (request->anywhere)
		endpoint = lockd__endpoint_for_read(request->home, request->rather);
	return endpoint && endpoint->greeted ? endpoint->connection : NULL;
}

/* Whether what a transfer asked for has come about, as seen from here. To ask the next leader again, where any node
 * would do, would move the leadership once more. */
static bool is_transferred(const struct lockd__request *request) {
	uint32_t leader = request->home->leader.node;

	if (request->kind != LOCKD__TRANSFER_LEADER || !request->in_doubt || leader == 0)
		return false;
	return request->target_node ? leader == request->target_node : leader != request->leader_node;
}

/* One pass. Returns whether it made others sendable. `leader` may be NULL. */
static bool flush_once(struct lockd__group *group, struct lockd__connection *leader, int64_t now_us) {
	struct lockd_client *client = group->client;
	struct lockd__connection *connection;
	struct lockd__request *request, *next;
	bool moved = false;

	RB_FOREACH_SAFE (request, lockd__waiting, &group->waiting, next) {
		/* None of the others can be sent either, however many one looks at. */
		if (request->retry_us > 0 ||
		    (client->leaderless == 0 && is_prompt(request) && !has_room(group, leader)))
			break;
		if (is_transferred(request)) {
			lockd__request_finish(client, request, LOCKD_OK, 0, 0);
			continue;
		}
		connection = destination(request, leader);
		if (!is_admitted(request)) {
			block(request);
		} else if (may_go(request, connection)) {
			transmit(client, request, connection, now_us);
			moved = (request->session && unblock(client, request->session)) || moved;
		}
	}
	return moved;
}

static int64_t flush(struct lockd__group *group, int64_t now_us) {
	struct lockd__connection *leader = lockd__leader_connection(group);
	int64_t next_us;

	if ((!leader && group->client->leaderless == 0) || group->client->map.changing)
		return LOCKD__NEVER;
	next_us = take_due(group, now_us);
	while (flush_once(group, leader, now_us))
		;
	return next_us;
}

int64_t lockd__request_flush(struct lockd_client *client, int64_t now_us) {
	int64_t next_us = LOCKD__NEVER, group_us;

	for (struct lockd__group *group = client->groups; group < client->groups + client->n_groups; group++) {
		group_us = flush(group, now_us);
		if (group_us < next_us)
			next_us = group_us;
	}
	return next_us;
}

/* ---- Answers ---------------------------------------------------------------------------------------------------- */

static void take_back(struct lockd_client *client, struct lockd__request *request) {
	RB_REMOVE(lockd__sent, &client->sent, request);
	request->home->sent--;
	request->home->prompt -= is_prompt(request);
}

static void send_again(struct lockd_client *client, struct lockd__request *request, int64_t delay_us) {
	take_back(client, request);
	if (!request->session && request->slot != LOCKD__NO_SLOT)
		request->home = find_home(client, request);
	wait_again(request, delay_us ? lockd__clock_us() + delay_us : 0);
	lockd__client_kick(client);
}

void lockd__request_put_back(struct lockd_client *client, const struct lockd__group *group,
			     const struct lockd__connection *connection) {
	const struct lockd__connection *leader = group ? lockd__leader_connection(group) : NULL;
	struct lockd__request *request, *next;

	RB_FOREACH_SAFE (request, lockd__sent, &client->sent, next) {
		if (request->endpoint || (group && (request->anywhere || request->home != group)))
			continue;
		if (connection ? request->connection != connection : request->connection == leader)
			continue;
		request->in_doubt = true;
		send_again(client, request, 0);
	}
}

static int64_t overdue_us(const struct lockd__request *read) {
	unsigned doublings = read->retries < READ_DOUBLINGS_MAX ? read->retries : READ_DOUBLINGS_MAX;

	return read->sent_us + ((int64_t)READ_US << doublings);
}

int64_t lockd__request_tick(struct lockd_client *client, int64_t now_us) {
	struct lockd__request *request, *next;
	int64_t next_us = LOCKD__NEVER;

	if (client->leaderless == 0)
		return LOCKD__NEVER;
	RB_FOREACH_SAFE (request, lockd__sent, &client->sent, next) {
		if (!request->anywhere)
			continue;
		if (overdue_us(request) > now_us) {
			next_us = overdue_us(request) < next_us ? overdue_us(request) : next_us;
			continue;
		}
		request->retries++;
		request->rather = 0;
		send_again(client, request, 0);
	}
	return next_us;
}

static int64_t retry_delay_us(struct lockd_client *client, struct lockd__request *request) {
	unsigned doublings = request->retries < 7 ? request->retries : 7;
	int64_t range_us = (int64_t)RETRY_US_MIN << doublings;

	request->retries++;
	if (range_us > RETRY_US_MAX)
		range_us = RETRY_US_MAX;
	return RETRY_US_MIN + lockd__client_jitter_us(client, range_us);
}

/* The leader has no room for as many as are under way. From here on no more of them are than were not refused, and one
 * more with every few answers (congestion avoidance; Jacobson 1988): a program that asks for more than it can have
 * would otherwise spend its time, and the leader's, on refusals. The answer to one of them makes room for this one. */
static void yield(struct lockd_client *client, struct lockd__request *request) {
	send_again(client, request, 0);
	if (request->home->prompt < request->home->prompt_max)
		request->home->prompt_max = request->home->prompt;
	request->home->answers = 0;
}

static void note_room(struct lockd__group *group) {
	if (group->prompt_max == UINT_MAX || ++group->answers < group->prompt_max / ROOM_PER_ROUND)
		return;
	group->prompt_max++;
	group->answers = 0;
}

void lockd__note_error(struct lockd_client *client, const Client__Reply *reply) {
	switch (reply->status) {
	case LOCKD_OK:
	case LOCKD_HELD:
	case LOCKD_WAIT_EXPIRED:
	case LOCKD_CANCELLED:
	case LOCKD_NOT_HOLDER:
	case LOCKD_NOT_FOUND:
	case LOCKD_SESSION_EXPIRED: return;
	default: break;
	}
	(void)snprintf(client->error, sizeof client->error, "%s%s%.*s", lockd_status_text((int)reply->status),
		       reply->text.len ? ": " : "", (int)reply->text.len, (const char *)reply->text.data);
}

static void answer_open(struct lockd_client *client, struct lockd__request *request, const Client__Reply *reply,
			uint32_t drift_ppm) {
	struct lockd_session *session = request->session;
	struct lockd__request *blocked;

	/* What an heir is told that it holds may have moved, by the word of another node. */
	if (request->command.body && request->map_changes != client->map.changes) {
		send_again(client, request, 0);
		return;
	}
	/* Of a retried OPEN it is not known which transmission opened the session: the first one is the safe guess. */
	if (reply->session && lockd__session_begin(request->session, reply, request->nonce_us, drift_ppm)) {
		memcpy(session->nonce, request->nonce, sizeof session->nonce);
		/* Those of a guest may have their sequences, wherever they stand. */
		while ((blocked = TAILQ_FIRST(&session->blocked[0])) || (blocked = TAILQ_FIRST(&session->blocked[1]))) {
			stop_waiting(blocked);
			blocked->blocked = false;
			wait_again(blocked, 0);
		}
		lockd__request_finish(client, request, LOCKD_OK, 0, reply->revision);
		return;
	}
	request->nonce_us = 0;
	send_again(client, request, 0);
}

/* By now the node has told of every slot that has left with something of the session. */
static void answer_close(struct lockd_client *client, struct lockd__request *request, const Client__Reply *reply) {
	struct lockd__leavings *leavings = request->leavings;

	if (leavings && leavings->status == LOCKD_OK)
		leavings->status = (enum lockd_status)reply->status;
	if (lockd__leavings_next(client, request))
		send_again(client, request, 0);
	else
		lockd__request_finish(client, request, leavings ? leavings->status : (enum lockd_status)reply->status, 0,
				      reply->revision);
}

/* A request of a session has followed its slot before this answer comes, and does not hear it. So the slot has not arrived yet, or
 * the request names several; the refusal of that is final if it comes from the log. */
static void answer_moved(struct lockd_client *client, struct lockd__request *request, const Client__Reply *reply) {
	unsigned doublings = request->retries < MOVED_DOUBLINGS_MAX ? request->retries : MOVED_DOUBLINGS_MAX;

	if (request->stages && request->slot == LOCKD__NO_SLOT && !request->cancel && reply->revision > 0) {
		lockd__stages_restart(request);
		return;
	}
	request->retries++;
	send_again(client, request, (int64_t)MOVED_US << doublings);
}

static void answer_cancel(struct lockd_client *client, struct lockd__request *request, const Client__Reply *reply) {
	struct lockd__request *acquire = request->target;

	/* Whatever the status, it is the same for a retry; only OK says that the acquire is undone. */
	if (acquire)
		lockd__request_finish(client, acquire,
				      reply->status == LOCKD_OK ? LOCKD_CANCELLED : (enum lockd_status)reply->status, 0,
				      reply->revision);
	lockd__request_finish(client, request, (enum lockd_status)reply->status, 0, reply->revision);
}

static void answer_acquire(struct lockd_client *client, struct lockd__request *request, const Client__Reply *reply) {
	struct lockd__request *cancel = request->cancel;

	if (cancel && reply->status == LOCKD_OK && (cancel->sequence || !(request->done || request->hold_done))) {
		/* Granted, but the cancellation gives it back. Its answer ends the acquire, whose sequence stays open
		 * until then, since the cluster forgets results below the floor. */
		request->in_doubt = true;
		send_again(client, request, 0);
		return;
	}
	if (cancel)
		lockd__request_finish(client, cancel, LOCKD_CANCELLED, 0, 0);
	if (request->hold && reply->status == LOCKD_OK) {
		lockd__hold_begin(request->hold, request, reply);
		if (lockd__stages_advance(request, cancel != NULL))
			return;
	}
	lockd__request_finish(client, request, (enum lockd_status)reply->status, reply->token, reply->revision);
}

static void answer_read(struct lockd_client *client, struct lockd__request *request, const Client__Reply *reply,
			const uint8_t *body, size_t body_bytes) {
	struct lockd__waiter *waiter = request->waiter;
	enum lockd_status status = (enum lockd_status)reply->status;

	if (waiter) {
		waiter->body = malloc(body_bytes ? body_bytes : 1);
		if (waiter->body) {
			memcpy(waiter->body, body, body_bytes);
			waiter->body_bytes = body_bytes;
		} else {
			status = LOCKD_NO_MEMORY;
		}
	}
	lockd__request_finish(client, request, status, 0, reply->revision);
}

/* A node that was built before the request existed says INVALID. */
static bool is_unknown_there(const struct lockd__request *request, const Client__Reply *reply) {
	static const char unknown[] = "unknown to this version";
	size_t n = sizeof unknown - 1;

	return request->command.body && reply->status == LOCKD_INVALID && reply->text.len >= n &&
	       memcmp(reply->text.data + reply->text.len - n, unknown, n) == 0;
}

/* The rule that is to go is gone: another copy of the request may have come first. */
static bool is_removed_already(const struct lockd__request *request, const Client__Reply *reply) {
	return request->command.body_case == CLIENT__REQUEST__BODY_SET_RULE && request->in_doubt &&
	       reply->status == LOCKD_NOT_FOUND;
}

/* The session that is to end has ended, and not for want of a sign of life: another copy of the request has come first. */
static bool is_closed_already(const struct lockd__request *request, const Client__Reply *reply) {
	return request->kind == LOCKD__CLOSE && request->in_doubt && reply->status == LOCKD_SESSION_EXPIRED &&
	       lockd__clock_us() < request->lease_us;
}

static void answer(struct lockd_client *client, struct lockd__request *request, const Client__Reply *reply,
		   const uint8_t *body, size_t body_bytes) {
	uint32_t drift_ppm = request->connection->endpoint->drift_ppm;
	Client__Reply refusal = CLIENT__REPLY__INIT;

	lockd__note_error(client, reply);
	note_room(request->home);
	if (is_unknown_there(request, reply)) {
		refusal.status = LOCKD_TOO_OLD;
		reply = &refusal;
	} else if (is_removed_already(request, reply) || is_closed_already(request, reply)) {
		reply = &refusal;
	}
	switch (request->kind) {
	case LOCKD__OPEN:
		if (reply->status == LOCKD_OK) {
			answer_open(client, request, reply, drift_ppm);
			return;
		}
		break;
	case LOCKD__CLOSE: answer_close(client, request, reply); return;
	case LOCKD__CANCEL: answer_cancel(client, request, reply); return;
	case LOCKD__ACQUIRE: answer_acquire(client, request, reply); return;
	case LOCKD__LIST:
	case LOCKD__SHOW:
	case LOCKD__SESSIONS:
	case LOCKD__STATUS:
	case LOCKD__BACKUP: answer_read(client, request, reply, body, body_bytes); return;
	default: break;
	}
	lockd__request_finish(client, request, (enum lockd_status)reply->status, reply->token, reply->revision);
}

/* Whether what stands in the way may be what the request itself has begun at an earlier leader; or that the next leader
 * has not met the nodes yet. */
static bool may_be_own(const struct lockd__request *request, const Client__Reply *reply) {
	if (!request->in_doubt)
		return false;
	return request->kind == LOCKD__CHANGE_MEMBERS || reply->status == LOCKD_UNSETTLED;
}

bool lockd__request_answered(struct lockd_client *client, struct lockd__connection *connection, uint64_t frame_id,
			     const Client__Reply *reply, const uint8_t *body, size_t body_bytes) {
	struct lockd__request key = {.frame_id = frame_id};
	struct lockd__request *request = RB_FIND(lockd__sent, &client->sent, &key);

	if (!request || request->connection != connection)
		return false;
	if (request->session && (request->kind != LOCKD__OPEN || request->session->granted)) {
		/* No grant is handed out whose lease is over already: that ends all requests of the session but
		 * cancellations. */
		const struct lockd_session *session = request->session;

		(void)lockd__session_update(request->session, lockd__clock_us());
		if (session->state == LOCKD_EXPIRED && !RB_FIND(lockd__sent, &client->sent, &key))
			return true;
	}
	switch (reply->status) {
	case LOCKD_QUEUED: break;                            /* the seat is taken; the grant is what is waited for */
	case LOCKD_LEADER_CHANGED: request->in_doubt = true; /* fall through */
	case LOCKD_NOT_LEADER:
		/* A follower without a leader cannot read for others: it, or another one, may be able to soon. */
		send_again(client, request, needs_leader(request) ? 0 : retry_delay_us(client, request));
		lockd__leader_refused(request->home, connection, reply);
		break;
	case LOCKD_MOVED: answer_moved(client, request, reply); break;
	case LOCKD_UNSETTLED:
	case LOCKD_NOT_READY:
		if (!may_be_own(request, reply)) {
			answer(client, request, reply, body, body_bytes);
			break;
		}
		/* fall through */
	case LOCKD_DISK_FULL:
		/* Whoever makes a backup is better told than kept waiting. */
		if (request->kind == LOCKD__BACKUP) {
			answer(client, request, reply, body, body_bytes);
			break;
		}
		/* fall through */
	case LOCKD_BUSY:
		lockd__note_error(client, reply);
		if (reply->status == LOCKD_BUSY && is_prompt(request) && request->home->prompt > 1)
			yield(client, request);
		else
			send_again(client, request, retry_delay_us(client, request));
		break;
	case LOCKD_HELD:
		/* The lease of the session that is to be taken over still runs. */
		if (request->kind == LOCKD__OPEN && request->command.body && request->one_group && client->n_groups > 1)
			lockd__request_finish(client, request, LOCKD_MOVED, 0, 0);
		else if (request->kind == LOCKD__OPEN)
			send_again(client, request, retry_delay_us(client, request));
		else
			answer(client, request, reply, body, body_bytes);
		break;
	case LOCKD_SESSION_EXPIRED:
		if (request->session && request->kind != LOCKD__OPEN) {
			lockd__session_expire(request->session);
			break;
		}
		/* fall through */
	default: answer(client, request, reply, body, body_bytes); break;
	}
	return true;
}

void lockd__request_move(struct lockd__request *request, struct lockd_session *part, const char *name) {
	struct lockd_session *before = request->session;
	struct lockd_client *client = before->client;

	take_back(client, request);
	count(client, request, -1U);
	TAILQ_REMOVE(&before->requests, request, member);
	TAILQ_REMOVE(&before->open, request, open);
	request->session = request->spare->session = part;
	request->name = name;
	request->sequence = 0;
	request->retries = 0;
	request->in_doubt = request->recalled = request->taken = false;
	(void)unblock(client, before);
	lockd__request_submit(client, request);
}

void lockd__requests_hand_over(struct lockd_session *from, struct lockd_session *guest) {
	struct lockd_client *client = from->client;
	struct lockd__request *request, *next;

	TAILQ_FOREACH_SAFE (request, &from->open, open, next) {
		if (from == guest || request->slot != guest->slot)
			continue;
		TAILQ_REMOVE(&from->open, request, open);
		TAILQ_INSERT_TAIL(&guest->open, request, open);
	}
	TAILQ_FOREACH_SAFE (request, &from->requests, member, next) {
		if (from == guest || request->slot != guest->slot)
			continue;
		TAILQ_REMOVE(&from->requests, request, member);
		TAILQ_INSERT_TAIL(&guest->requests, request, member);
	}
	TAILQ_FOREACH (request, &guest->requests, member) {
		request->in_doubt = request->in_doubt || request->state == LOCKD__SENT;
		if (request->state == LOCKD__SENT)
			take_back(client, request);
		else
			stop_waiting(request);
		request->session = guest;
		if (request->spare)
			request->spare->session = guest;
		if (request->hold)
			request->hold->session = guest;
		request->home = find_home(client, request);
		request->blocked = false;
		request->retries = 0;
		wait_again(request, 0);
	}
	(void)unblock(client, from);
}

/* ---- Ending ----------------------------------------------------------------------------------------------------- */

static void take_out(struct lockd_client *client, struct lockd__request *request) {
	if (request->state == LOCKD__WAITING)
		stop_waiting(request);
	else
		take_back(client, request);
	request->state = LOCKD__FINISHED;
	count(client, request, -1U);
	if (!request->session)
		return;
	TAILQ_REMOVE(&request->session->requests, request, member);
	if (request->sequence)
		TAILQ_REMOVE(&request->session->open, request, open);
	if (request->number)
		lockd__session_note(request->session, request);
	if (request->kind == LOCKD__ACQUIRE && request->status == LOCKD_OK)
		lockd__session_granted(request->session);
	pthread_cond_broadcast(&request->session->whole->resolved);
	(void)unblock(client, request->session);
}

/* An acquire that came to nothing leaves the program with the grant that its session has of that lock anyway. */
static void keep_grant(const struct lockd__request *request, struct lockd_grant *grant) {
	struct lockd_grant held;

	if (request->kind != LOCKD__ACQUIRE || request->session->closing || request->session->state == LOCKD_EXPIRED)
		return;
	held = lockd__session_grant(request->session, request->name);
	if (held.token == 0)
		return;
	grant->token = held.token;
	grant->revision = held.revision;
}

void lockd__request_finish(struct lockd_client *client, struct lockd__request *request, enum lockd_status status,
			   uint64_t token, uint64_t revision) {
	struct lockd__waiter *waiter = request->waiter;

	assert(request->state != LOCKD__FINISHED);
	request->status = status;
	request->grant = (struct lockd_grant){.token = token, .revision = revision, .sequence = request->number};
	if (status != LOCKD_OK)
		keep_grant(request, &request->grant);
	if (request->command.body_case == CLIENT__REQUEST__BODY_DRAW)
		lockd__hold_drawn(request, status, token);
	take_out(client, request);
	if (request->cancel)
		request->cancel->target = NULL;
	if (request->target)
		request->target->cancel = NULL;
	request->cancel = request->target = NULL;
	if (request->hold && status != LOCKD_OK) {
		lockd__hold_free(request->hold);
		request->hold = NULL;
	}
	lockd__stages_end(request, status);
	if (waiter) {
		waiter->hold = request->hold;
		waiter->status = status;
		waiter->grant = request->grant;
		waiter->done = true;
		pthread_cond_signal(&waiter->cond);
		if (waiter->together)
			pthread_cond_signal(waiter->together);
	}
	if (request->kind == LOCKD__OPEN && request->session->whole != request->session && status != LOCKD_OK)
		lockd__part_refused(request->session, status);
	if (request->done || request->hold_done || request->session_done) {
		request->session->callbacks++;
		TAILQ_INSERT_TAIL(&client->finished, request, link);
		lockd__client_due(client);
		return;
	}
	lockd__request_free(request);
}

void lockd__requests_end(struct lockd_client *client, const struct lockd__endpoint *endpoint,
			 enum lockd_status status) {
	struct lockd__request *request, *next;

	for (struct lockd__group *group = client->groups; group < client->groups + client->n_groups; group++)
		RB_FOREACH_SAFE (request, lockd__waiting, &group->waiting, next)
			if (!endpoint || request->endpoint == endpoint)
				lockd__request_finish(client, request, status, 0, 0);
	RB_FOREACH_SAFE (request, lockd__sent, &client->sent, next)
		if (!endpoint || request->endpoint == endpoint)
			lockd__request_finish(client, request, status, 0, 0);
}

void lockd__request_cancel(struct lockd_client *client, struct lockd__request *acquire) {
	struct lockd__request *cancel = acquire->spare;

	assert(acquire->kind == LOCKD__ACQUIRE);
	if (acquire->cancel)
		return;
	if (acquire->state == LOCKD__WAITING && !acquire->in_doubt) {
		lockd__request_finish(client, acquire, LOCKD_CANCELLED, 0, 0);
		return;
	}
	acquire->spare = NULL;
	acquire->cancel = cancel;
	cancel->target = acquire;
	cancel->target_sequence = acquire->sequence;
	lockd__request_submit(client, cancel);
}

/* The cancellation of an acquire that may have reached the cluster and has none yet. NULL: it needs none. */
static struct lockd__request *take_spare(struct lockd__request *request) {
	struct lockd__request *cancel = request->spare;

	if (request->kind != LOCKD__ACQUIRE || request->cancel ||
	    (request->state == LOCKD__WAITING && !request->in_doubt))
		return NULL;
	request->spare = NULL;
	cancel->target_sequence = request->sequence;
	return cancel;
}

/* In the place of a release that ends before it was answered; NULL: it is none, or there is no memory. */
static struct lockd__request *release_again(struct lockd_client *client, struct lockd__request *request) {
	bool is_release = request->kind == LOCKD__RELEASE &&
			  (!request->command.body || request->command.body_case == CLIENT__REQUEST__BODY_GIVE);
	struct lockd__request *again =
		is_release ? lockd__request_new(client, request->session, LOCKD__RELEASE, request->name, NULL) : NULL;

	if (!again)
		return NULL;
	again->token = request->token;
	again->slot = request->slot;
	again->command = request->command;
	request->command = (struct lockd__command){0};
	return again;
}

void lockd__requests_withdraw(struct lockd_client *client, struct lockd_session *session, enum lockd_status status) {
	struct lockd__requests errands = TAILQ_HEAD_INITIALIZER(errands);
	struct lockd__request *request, *next, *errand;

	/* All end before anything is sent: that might be one of them. */
	TAILQ_FOREACH_SAFE (request, &session->requests, member, next) {
		if (request->kind == LOCKD__CANCEL)
			continue;
		errand = take_spare(request);
		/* A handle that is being closed has no time left for another try. */
		if (!errand && status == LOCKD_SESSION_EXPIRED && session->opened > 0)
			errand = release_again(client, request);
		if (errand)
			TAILQ_INSERT_TAIL(&errands, errand, link);
		lockd__request_finish(client, request, status, 0, 0);
	}
	while ((errand = TAILQ_FIRST(&errands))) {
		TAILQ_REMOVE(&errands, errand, link);
		lockd__request_submit(client, errand);
	}
}

/* Why it has had no effect. Who asks just one node wants to hear of that one. */
static enum lockd_status why_not_done(const struct lockd__request *request) {
	return !request->endpoint && lockd__leader_lacks_space(request->home) ? LOCKD_DISK_FULL : LOCKD_UNREACHABLE;
}

enum lockd_status lockd__request_abandon(struct lockd_client *client, struct lockd__request *request) {
	bool begun = request->state == LOCKD__SENT || request->in_doubt;
	enum lockd_status status = begun ? LOCKD_DEADLINE : why_not_done(request);

	request->waiter = NULL;
	if (request->kind == LOCKD__CLOSE)
		return status;
	if (!begun)
		lockd__request_finish(client, request, status, 0, 0);
	else if (request->kind == LOCKD__ACQUIRE)
		lockd__request_cancel(client, request);
	else if (request->kind != LOCKD__RELEASE)
		lockd__request_finish(client, request, LOCKD_DEADLINE, 0, 0);
	return status;
}

/* ---- Waiting ---------------------------------------------------------------------------------------------------- */

enum lockd_status lockd__request_run(struct lockd_session *session, struct lockd__request *request, int timeout_ms,
				     struct lockd_grant *ret_grant, struct lockd_hold **ret_hold) {
	struct lockd__waiter waiter;
	enum lockd_status status;

	if (lockd__waiter_init(&waiter) < 0) {
		lockd__request_free(request);
		return LOCKD_NO_MEMORY;
	}
	request->waiter = &waiter;
	lockd__request_submit(session->client, request);
	status = lockd__waiter_wait(session->client, &waiter, request,
				    lockd__clock_deadline_us(lockd__clock_us(), timeout_ms));
	if (ret_grant)
		*ret_grant = waiter.grant;
	if (ret_hold)
		*ret_hold = waiter.hold;
	return status;
}

int lockd__waiter_init(struct lockd__waiter *waiter) {
	*waiter = (struct lockd__waiter){0};
	return lockd__clock_cond_init(&waiter->cond);
}

enum lockd_status lockd__waiter_wait(struct lockd_client *client, struct lockd__waiter *waiter,
				     struct lockd__request *request, int64_t deadline_us) {
	while (!waiter->done && lockd__clock_us() < deadline_us)
		lockd__clock_wait(&waiter->cond, &client->mutex, deadline_us);
	if (!waiter->done) {
		waiter->grant.sequence = request->number;
		keep_grant(request, &waiter->grant);
		waiter->status = lockd__request_abandon(client, request);
	}
	(void)pthread_cond_destroy(&waiter->cond);
	return waiter->status;
}

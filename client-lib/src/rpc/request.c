/* SPDX-License-Identifier: Apache-2.0 */
#include "client-lib/src/client.h"
#include "client-lib/src/base/clock.h"
#include "client-lib/src/rpc/direct_wait.h"
#include "client-lib/src/rpc/message.h"

#include <assert.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum {
	/* A node that has not answered a read for so long, which any other can answer too, hangs or lags. Since all
	   of them may be slow, or the way to them is, the next one has twice as long, up to so many times. */
	READ_US = 1000 * 1000,
	READ_DOUBLINGS_MAX = 3,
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
	/* A flush can then stop at the first request that the leader cannot take. */
	if (lockd__request_needs_leader(a) != lockd__request_needs_leader(b))
		return lockd__request_needs_leader(a) ? 1 : -1;
	/* After a leader change, a release must not queue behind thousands of waiters that are sent again. */
	if (a->parked != b->parked)
		return a->parked ? 1 : -1;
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
		.slot = name && *name && !lockd__request_types[kind].spans_group ? lockd_slot_of(name) : LOCKD__NO_SLOT,
		.timeout.due_us = LOCKD__NEVER,
		.name = request->texts,
		.value = request->texts + name_bytes,
	};
	memset(&request->as, 0, sizeof request->as); /* an initializer covers only the first member */
	memcpy(request->texts, name ? name : "", name_bytes);
	memcpy(request->texts + name_bytes, value ? value : "", value_bytes);
	if (kind == LOCKD__ACQUIRE) {
		request->as.acquire.spare = lockd__request_new(client, session, LOCKD__CANCEL, NULL, NULL);
		if (!request->as.acquire.spare) {
			lockd__request_free(request);
			return NULL;
		}
		request->as.acquire.spare->slot = request->slot;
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

static enum lockd__request_kind kind_of(struct lockd__command command) {
	return command.body_case == CLIENT__REQUEST__BODY_GIVE ? LOCKD__RELEASE : LOCKD__COMMAND;
}

struct lockd__request *lockd__request_new_command(struct lockd_session *session, uint32_t slot, struct lockd__command command) {
	struct lockd__request *request = NULL;

	if (command.body)
		request = lockd__request_new_numbered(session, kind_of(command), NULL, NULL);
	if (!request) {
		free(command.body);
		return NULL;
	}
	request->command = command;
	request->slot = slot;
	return request;
}

void lockd__request_free(struct lockd__request *request) {
	if (request->kind == LOCKD__ACQUIRE && request->as.acquire.hold && !request->hold_done &&
	    request->state != LOCKD__FINISHED)
		lockd__hold_free(request->as.acquire.hold);
	if (lockd__request_type(request)->deinit)
		lockd__request_type(request)->deinit(request);
	free(request->command.body);
	free(request->limit);
	free(request);
}

enum lockd_status lockd__requests_refuse(struct lockd_client *client) {
	client->error_order = client->next_order;
	(void)snprintf(client->error, sizeof client->error, "%s: the client's %d pending requests; let some finish",
		       lockd_status_text(LOCKD_LIMIT), LOCKD__REQUESTS_MAX);
	return LOCKD_LIMIT;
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

bool lockd__request_pin(struct lockd_client *client, struct lockd__request *request, uint32_t node,
			int64_t deadline_us) {
	while (!(request->pinned = lockd__node_find(&client->transport, node)) &&
	       !lockd__paths_are_tried(&client->transport) && !client->handle.closing && lockd__clock_us() < deadline_us)
		lockd__driver_wait(client, &client->handle.left, deadline_us);
	if (!request->pinned)
		(void)snprintf(client->error, sizeof client->error, "node %u is not among the known nodes", node);
	return request->pinned;
}

bool lockd__request_needs_leader(const struct lockd__request *request) {
	return !request->pinned && !request->anywhere;
}

bool lockd__request_acquires(const struct lockd__request *request) {
	if (request->kind != LOCKD__LEASE)
		return request->kind == LOCKD__ACQUIRE;
	return ((const Command__Lease *)request->command.body)->action == COMMAND__LEASE__ACTION__ACQUIRE &&
	       !(request->as.lease.once && (request->state == LOCKD__SENT || request->in_doubt));
}

bool lockd__request_is_lookup(const struct lockd__request *request) {
	return request->kind == LOCKD__OPEN && request->slot != LOCKD__NO_SLOT;
}

bool lockd__request_is_prompt(const struct lockd__request *request) {
	return lockd__request_needs_leader(request) && !lockd__request_type(request)->patient && request->wait_ms == 0;
}

/* It becomes one more, or one fewer, of what the client counts. */
static void count(struct lockd_client *client, const struct lockd__request *request, unsigned one) {
	client->requests += one;
	if (!lockd__request_needs_leader(request))
		client->leaderless += one;
	if (lockd__request_type(request)->patient)
		request->home->patient += one;
	if (request->pinned) {
		request->pinned->n_pinned += one;
		lockd__client_kick(client);
	}
}

void lockd__request_submit(struct lockd_client *client, struct lockd__request *request) {
	if (request->session)
		TAILQ_INSERT_TAIL(&request->session->requests, request, member);
	request->home = find_home(client, request);
	wait_again(request, 0);
	if (request->pinned)
		lockd__node_hurry(&client->transport, request->pinned);
	count(client, request, 1);
	/* A call of several requests may come to its next one while the handle is being closed. */
	if (client->handle.closing && !lockd__request_is_lookup(request)) {
		lockd__request_finish(client, request, LOCKD_CLOSED, 0, 0);
		return;
	}
	if (request->home->leader.node == 0)
		client->wanted_us = lockd__clock_us();
	if (request->home->leader.node == 0 || !lockd__request_needs_leader(request) || client->withholds_acquires)
		lockd__client_kick(client);
	(void)lockd__request_flush(client, lockd__clock_us());
}

bool lockd__request_submit_own(struct lockd_session *session, uint32_t slot, struct lockd__command command) {
	return lockd__request_submit_own_with(session, slot, command, NULL);
}

bool lockd__request_submit_own_with(struct lockd_session *session, uint32_t slot, struct lockd__command command,
				    void (*on_end)(struct lockd__request *request, enum lockd_status status)) {
	struct lockd__request *request = NULL;

	if (command.body)
		request = lockd__request_new(session->client, session, kind_of(command), NULL, NULL);
	if (!request) {
		free(command.body);
		return false;
	}
	request->command = command;
	request->slot = slot;
	request->on_end = on_end;
	lockd__request_submit(session->client, request);
	return true;
}

/* ---- Waiting for the window ------------------------------------------------------------------------------------- */
/* What the window has no room for stands aside, so that sending costs no more with many requests than with few. */

/* Acquires have their own queue, because the window may have room for the other requests only. */
static struct lockd__requests *blocked_queue(struct lockd__request *request) {
	return &request->session->blocked[request->kind == LOCKD__ACQUIRE ? 0 : 1];
}

/* A lock that is granted before its sub-session has the handover secret would not be reserved for a successor. An acquire
 * that is already in the window cannot wait for an Entrust that the window has no room for. */
static bool awaits_entrust(const struct lockd__request *request) {
	const struct lockd__request *entrust = request->session->entrusting;

	return entrust && request->kind == LOCKD__ACQUIRE &&
	       (!request->sequence || entrust->sequence || lockd__window_admits(&request->session->window, entrust));
}

/* Returns NULL unless the request changes the value of a lock, or the handover secret, which has the empty name. */
static const char *value_change_name(const struct lockd__request *request) {
	if (lockd__request_is_entrust(request))
		return "";
	if (request->command.body_case != CLIENT__REQUEST__BODY_SET_VALUE)
		return NULL;
	return (const char *)((const Command__SetValue *)request->command.body)->name.data;
}

/* The cluster runs requests in the order of arrival, which retries can change. The changes of one lock's value are
 * therefore sent one at a time. */
static bool awaits_value_change(const struct lockd__request *request) {
	const char *name = value_change_name(request), *other;

	while (name && (request = TAILQ_PREV(request, lockd__requests, member)))
		if ((other = value_change_name(request)) && strcmp(other, name) == 0)
			return true;
	return false;
}

static bool awaits_release(const struct lockd__request *request) {
	const struct lockd__request *other = request;

	if (request->kind != LOCKD__RELEASE || !request->session->whole->orders_releases)
		return false;
	while ((other = TAILQ_PREV(other, lockd__requests, member)))
		if (other->order < request->order &&
		    (other->kind == LOCKD__RELEASE ? other->as.release.ordered || request->as.release.ordered
						   : other->kind == LOCKD__CANCEL && request->as.release.ordered))
			return true;
	return false;
}

static bool is_admitted(const struct lockd__request *request) {
	if (!request->session || lockd__request_type(request)->opens)
		return true;
	return request->session->opened > 0 && !awaits_entrust(request) && !awaits_value_change(request) &&
	       !awaits_release(request) &&
	       (request->sequence || lockd__window_admits(&request->session->window, request));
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

	if (session->closing)
		return false;
	for (unsigned i = 0; i < 2; i++) {
		request = TAILQ_FIRST(&session->blocked[i]);
		if (!request || !is_admitted(request))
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

/* Not the first ones alone: those of a guest may have their sequences, wherever they stand. */
void lockd__requests_resume(struct lockd_session *session) {
	struct lockd__request *request;

	while ((request = TAILQ_FIRST(&session->blocked[0])) || (request = TAILQ_FIRST(&session->blocked[1]))) {
		stop_waiting(request);
		request->blocked = false;
		wait_again(request, 0);
	}
}

/* ---- Sending ---------------------------------------------------------------------------------------------------- */

/* A request waits only if the program is about to make further ones, which then share its write and its commit. */
static int64_t find_batch_delay_us(const struct lockd_client *client, const struct lockd__request *request) {
	enum { BATCHING_DELAY_US = 2000 };

	if (lockd__direct_wait_is_active(request))
		return lockd__driver_relock_send_delay_us();
	return client->batching && (request->done || request->hold_done) ? BATCHING_DELAY_US : 0;
}

/* Closing its connection would end a backup, or could leave the outcome unknown. */
static bool is_unrepeatable(const struct lockd__request *request) {
	return lockd__request_type(request)->patient || (request->kind == LOCKD__LEASE && request->as.lease.once);
}

static void transmit(struct lockd_client *client, struct lockd__request *request, struct lockd__connection *connection,
		     int64_t now_us) {
	const struct lockd__request_type *type = lockd__request_type(request);
	struct lockd_session *session = request->session;
	const struct lockd__request *call;
	bool alone = !client->handle.output_pending, may_wait = alone || client->handle.batch_delay_us > 0;

	RB_REMOVE(lockd__waiting, &request->home->waiting, request);
	request->state = LOCKD__SENT;
	request->frame_id = client->handle.next_frame_id++;
	request->connection = connection;
	request->sent_us = now_us;
	request->queued = false;
	request->map_changes = client->map.changes;
	RB_INSERT(lockd__sent, &client->sent, request);
	if (request->anywhere)
		TAILQ_INSERT_TAIL(&client->sent_anywhere, request, link);
	request->home->sent++;
	connection->n_unrepeatable += is_unrepeatable(request);
	lockd__leader_watch(request->home, now_us);
	request->home->prompt += lockd__request_is_prompt(request);

	if (type->prepare)
		type->prepare(request, now_us);
	if (request->kind == LOCKD__ACQUIRE && request->sequence == 0)
		request->as.acquire.pipelined = lockd__nowait_precedes(request);
	if (session && !type->opens && request->sequence == 0)
		lockd__window_add(&session->window, request);
	lockd__message_send(client, request);
	lockd__nowait_note_sent(request, alone);
	call = request->kind == LOCKD__RELEASE && request->as.release.completion ? request->as.release.completion : request;
	if (may_wait && (session || request->kind == LOCKD__LEASE))
		client->handle.batch_delay_us = find_batch_delay_us(client, call);
	if (lockd__direct_wait_is_active(call))
		client->frame_id_at_wait = client->handle.next_frame_id;
}

/* What the connection or a busy leader has no room for waits. */
static bool has_room(const struct lockd__group *group, const struct lockd__connection *connection) {
	return lockd__connection_has_room(connection) && group->prompt < group->prompt_max;
}

/* `connection` may be NULL. */
static bool can_take(const struct lockd__connection *connection, const struct lockd__request *request) {
	if (!connection)
		return false;
	return lockd__request_is_prompt(request) ? has_room(request->home, connection) : lockd__connection_has_room(connection);
}

static bool may_go(const struct lockd__request *request, const struct lockd__connection *connection) {
	/* The cancellation speaks for an acquire that is being given up. */
	if (lockd__request_cancellation(request))
		return false;
	if (request->home->client->withholds_acquires && lockd__request_acquires(request))
		return false;
	return can_take(connection, request) && !lockd__nowait_delays(request);
}

static bool stands_by(const struct lockd__node *node, const struct lockd__group *group) {
	return node->bystander >> (group->number - 1) & 1;
}

/* Chooses `rather` if it is connected, or else the followers in turn, or else the leader. */
static struct lockd__node *choose_reader(const struct lockd__group *group, uint32_t rather, bool no_standby) {
	struct lockd__transport *transport = &group->client->transport;
	struct lockd__node *node = lockd__node_find(transport, rather), *bystander = NULL;

	if (node && node->connection && !node->has_left && !stands_by(node, group))
		return node;
	for (size_t i = 0; i < transport->n_nodes; i++) {
		node = &transport->nodes[group->client->read_turn++ % transport->n_nodes];
		if (!node->connection || node->has_left || node->id == group->leader.node)
			continue;
		if (!stands_by(node, group))
			return node;
		bystander = node;
	}
	if (group->leader.node)
		return lockd__node_find(transport, group->leader.node);
	return !no_standby && lockd__paths_are_tried(transport) ? bystander : NULL;
}

/* Where it can go, as things are; NULL: nowhere. */
static struct lockd__connection *destination(const struct lockd__request *request, struct lockd__connection *leader) {
	const struct lockd__node *node = request->pinned;

	if (lockd__request_needs_leader(request))
		return leader;
	if (request->anywhere)
		node = choose_reader(request->home, request->rather, request->no_standby);
	return node ? node->connection : NULL;
}

/* Whether what a transfer asked for has come about, as seen from here. To ask the next leader again, where any node
 * would do, would move the leadership once more. */
static bool is_transferred(const struct lockd__request *request) {
	uint32_t leader = request->home->leader.node;

	if (request->kind != LOCKD__TRANSFER_LEADER || !request->in_doubt || leader == 0)
		return false;
	return request->as.transfer.target_node ? leader == request->as.transfer.target_node
						: leader != request->as.transfer.leader_node;
}

/* One pass. Returns whether it made others sendable. `leader` may be NULL. */
static bool flush_once(struct lockd__group *group, struct lockd__connection *leader, int64_t now_us) {
	struct lockd_client *client = group->client;
	struct lockd__connection *connection;
	struct lockd__request *request, *next;
	bool moved = false;

	RB_FOREACH_SAFE (request, lockd__waiting, &group->waiting, next) {
		/* None of the others can be sent either, however many one looks at. */
		if (request->retry_us > 0 || (lockd__request_needs_leader(request) && !can_take(leader, request)))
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
	if (group->limited_until_us <= now_us)
		group->prompt_max = UINT_MAX;
	else if (group->limited_until_us < next_us)
		next_us = group->limited_until_us;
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

/* ---- Sending again ---------------------------------------------------------------------------------------------- */

static void take_back(struct lockd_client *client, struct lockd__request *request) {
	RB_REMOVE(lockd__sent, &client->sent, request);
	if (request->anywhere)
		TAILQ_REMOVE(&client->sent_anywhere, request, link);
	request->home->sent--;
	request->connection->n_unrepeatable -= is_unrepeatable(request);
	request->home->prompt -= lockd__request_is_prompt(request);
}

void lockd__request_send_again(struct lockd_client *client, struct lockd__request *request, int64_t delay_us) {
	take_back(client, request);
	if (!request->session && request->slot != LOCKD__NO_SLOT)
		request->home = find_home(client, request);
	wait_again(request, delay_us ? lockd__clock_us() + delay_us : 0);
	lockd__client_kick(client);
}

void lockd__request_advance_window(struct lockd__request *request, bool parked) {
	struct lockd_session *session = request->session;
	struct lockd__request *blocker;

	if (parked) {
		lockd__window_park(&session->window, request);
		(void)unblock(session->client, session);
	}
	while ((blocker = lockd__window_take_blocker(&session->window, request->sequence))) {
		if (blocker->state != LOCKD__SENT)
			continue;
		blocker->in_doubt = true;
		lockd__request_send_again(session->client, blocker, 0);
	}
}

void lockd__request_renumber(struct lockd__request *request, int64_t delay_us) {
	lockd__window_remove(&request->session->window, request, false);
	request->sequence = 0;
	request->in_doubt = false;
	lockd__request_send_again(request->session->client, request, delay_us);
}

void lockd__request_put_back(struct lockd_client *client, const struct lockd__group *group,
			     const struct lockd__connection *connection) {
	const struct lockd__connection *leader = group ? lockd__leader_connection(group) : NULL;
	struct lockd__request *request, *next;

	RB_FOREACH_SAFE (request, lockd__sent, &client->sent, next) {
		if (group && (request->pinned || request->anywhere || request->home != group))
			continue;
		if (connection ? request->connection != connection : request->connection == leader)
			continue;
		request->in_doubt = true;
		lockd__request_send_again(client, request, 0);
	}
}

static int64_t overdue_us(const struct lockd__request *read) {
	unsigned doublings = read->retries < READ_DOUBLINGS_MAX ? read->retries : READ_DOUBLINGS_MAX;

	return read->sent_us + ((int64_t)READ_US << doublings);
}

int64_t lockd__request_tick(struct lockd_client *client, int64_t now_us) {
	struct lockd__request *request, *next;
	int64_t next_us = LOCKD__NEVER;

	TAILQ_FOREACH_SAFE (request, &client->sent_anywhere, link, next) {
		if (overdue_us(request) > now_us) {
			next_us = overdue_us(request) < next_us ? overdue_us(request) : next_us;
			continue;
		}
		request->connection->read_timed_out = true;
		request->retries++;
		request->rather = 0;
		lockd__request_send_again(client, request, 0);
	}
	return next_us;
}

void lockd__request_move(struct lockd__request *request, struct lockd_session *part, const char *name) {
	struct lockd_session *before = request->session;
	struct lockd_client *client = before->client;

	take_back(client, request);
	count(client, request, -1U);
	TAILQ_REMOVE(&before->requests, request, member);
	lockd__window_remove(&before->window, request, true);
	request->session = request->as.acquire.spare->session = part;
	request->name = name;
	request->sequence = 0;
	request->retries = 0;
	request->in_doubt = request->as.acquire.recalled = request->as.acquire.taken = false;
	(void)unblock(client, before);
	lockd__request_submit(client, request);
}

void lockd__requests_hand_over(struct lockd_session *from, struct lockd_session *guest) {
	struct lockd_client *client = from->client;
	struct lockd__request *request, *next;

	if (from != guest)
		lockd__window_split(&from->window, &guest->window, guest->slot);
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
		if (request->kind == LOCKD__ACQUIRE && request->as.acquire.spare)
			request->as.acquire.spare->session = guest;
		if (request->kind == LOCKD__ACQUIRE && request->as.acquire.hold)
			request->as.acquire.hold->session = guest;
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
	lockd__timeout_set(client, request, LOCKD__NEVER);
	count(client, request, -1U);
	if (client->handle.closing && client->requests == 0)
		lockd__driver_signal(&client->handle.left);
	if (request->nowait.registered)
		lockd__nowait_remove(client, request);
	if (!request->session)
		return;
	TAILQ_REMOVE(&request->session->requests, request, member);
	if (request->sequence)
		lockd__window_remove(&request->session->window, request, request->grant.revision > 0);
	if (request->number)
		lockd__session_note(request->session, request);
	if (request->kind == LOCKD__ACQUIRE && request->status == LOCKD_OK)
		lockd__session_granted(request->session);
	lockd__driver_signal(&request->session->whole->resolved);
	(void)unblock(client, request->session);
	if (request->session->whole->detaching)
		lockd__client_kick(client);
}

/* An acquire that came to nothing leaves the program with the grant that its session has of that lock anyway. */
static void keep_grant(const struct lockd__request *request, struct lockd_grant *grant) {
	if (request->kind == LOCKD__ACQUIRE && !lockd__session_is_closed(request->session) &&
	    request->session->whole->state != LOCKD_EXPIRED)
		lockd__session_find_grant(request->session->whole, request->name, grant);
}

/* A refusal from before this request was made does not explain why it went unanswered. */
static void forget_earlier_refusal(struct lockd_client *client, const struct lockd__request *request) {
	if (client->error_order == 0 || client->error_order > request->order)
		return;
	client->error[0] = '\0';
	client->error_order = 0;
}

static void unlink_cancellation(struct lockd__request *acquire) {
	acquire->as.acquire.cancel->as.cancel.target = NULL;
	acquire->as.acquire.cancel = NULL;
}

static void end_acquire(struct lockd__request *acquire) {
	if (acquire->as.acquire.cancel)
		unlink_cancellation(acquire);
	if (acquire->as.acquire.hold && acquire->status != LOCKD_OK) {
		lockd__hold_free(acquire->as.acquire.hold);
		acquire->as.acquire.hold = NULL;
	}
}

/* Passes the result on, and frees the request unless it has a callback. */
static void report_result(struct lockd_client *client, struct lockd__request *request) {
	struct lockd__waiter *waiter = request->waiter;
	enum lockd_status status;

	if (request->on_end)
		request->on_end(request, request->status);
	status = request->status;
	if (waiter) {
		waiter->hold = request->kind == LOCKD__ACQUIRE ? request->as.acquire.hold : NULL;
		waiter->status = status;
		waiter->grant = request->grant;
		waiter->done = true;
		lockd__driver_signal(&waiter->cond);
		if (waiter->together)
			lockd__driver_signal(waiter->together);
		if (waiter->call)
			waiter->wake(waiter->call);
	}
	if (lockd__request_type(request)->opens && request->session->whole != request->session && status != LOCKD_OK)
		lockd__part_refused(request->session, status);
	if (request->done || request->hold_done || request->session_done)
		lockd__request_call_back(client, request);
	else
		lockd__request_free(request);
}

void lockd__request_finish(struct lockd_client *client, struct lockd__request *request, enum lockd_status status,
			   uint64_t token, uint64_t revision) {
	assert(request->state != LOCKD__FINISHED);
	if (status == LOCKD_UNREACHABLE || status == LOCKD_DEADLINE)
		forget_earlier_refusal(client, request);
	if (status == LOCKD_CANCELLED && request->kind == LOCKD__ACQUIRE && request->as.acquire.wrong_cluster)
		status = LOCKD_WRONG_CLUSTER;
	request->status = status;
	request->grant = (struct lockd_grant){.token = token, .revision = revision, .sequence = request->number};
	if (status != LOCKD_OK)
		keep_grant(request, &request->grant);
	take_out(client, request);
	if (request->kind == LOCKD__ACQUIRE)
		end_acquire(request);
	else if (request->kind == LOCKD__CANCEL && request->as.cancel.target)
		unlink_cancellation(request->as.cancel.target);
	report_result(client, request);
}

void lockd__request_call_back(struct lockd_client *client, struct lockd__request *request) {
	if (lockd__direct_wait_deliver(request)) {
		lockd__request_free(request);
		return;
	}
	if (request->status == LOCKD_LIMIT)
		request->limit = strdup(client->error);
	if (request->session)
		request->session->callbacks++;
	TAILQ_INSERT_TAIL(&client->finished, request, link);
	lockd__client_due(client);
}

void lockd__on_node_unreachable(struct lockd_client *client, const struct lockd__node *node) {
	struct lockd__request *request, *next;

	for (struct lockd__group *group = client->groups; group < client->groups + client->n_groups; group++)
		RB_FOREACH_SAFE (request, lockd__waiting, &group->waiting, next)
			if (request->pinned == node)
				lockd__request_finish(client, request, LOCKD_UNREACHABLE, 0, 0);
	RB_FOREACH_SAFE (request, lockd__sent, &client->sent, next)
		if (request->pinned == node)
			lockd__request_finish(client, request, LOCKD_UNREACHABLE, 0, 0);
}

void lockd__request_cancel(struct lockd_client *client, struct lockd__request *acquire) {
	struct lockd__request *cancel = acquire->as.acquire.spare;

	assert(acquire->kind == LOCKD__ACQUIRE);
	if (acquire->as.acquire.cancel)
		return;
	if (acquire->state == LOCKD__WAITING && !acquire->in_doubt) {
		lockd__request_finish(client, acquire, LOCKD_CANCELLED, 0, 0);
		return;
	}
	acquire->as.acquire.spare = NULL;
	acquire->as.acquire.cancel = cancel;
	cancel->as.cancel.target = acquire;
	cancel->as.cancel.target_sequence = acquire->sequence;
	lockd__request_submit(client, cancel);
}

void lockd__request_reject_grant(struct lockd_client *client, struct lockd__request *acquire) {
	acquire->as.acquire.taken = true;
	lockd__request_cancel(client, acquire);
}

/* The cancellation of an acquire that may have reached the cluster and has none yet. NULL: it needs none. */
static struct lockd__request *take_spare(struct lockd__request *request) {
	struct lockd__request *cancel;

	if (request->kind != LOCKD__ACQUIRE || request->as.acquire.cancel ||
	    (request->state == LOCKD__WAITING && !request->in_doubt))
		return NULL;
	cancel = request->as.acquire.spare;
	request->as.acquire.spare = NULL;
	cancel->as.cancel.target_sequence = request->sequence;
	return cancel;
}

/* Moves the request's waiter and callback to an unsubmitted request, for report_result(). NULL: out of memory. */
static struct lockd__request *split_report(struct lockd_client *client, struct lockd__request *request) {
	struct lockd__request *report = lockd__request_new(client, request->session, request->kind, NULL, NULL);

	if (!report)
		return NULL;
	lockd__timeout_set(client, request, LOCKD__NEVER);
	if (request->kind == LOCKD__RELEASE) {
		report->as.release = request->as.release;
		report->on_end = request->on_end;
		request->as.release.completion = NULL;
		request->on_end = NULL;
	}
	report->grant.sequence = request->number;
	report->waiter = request->waiter;
	report->done = request->done;
	report->hold_done = request->hold_done;
	report->session_done = request->session_done;
	report->user = request->user;
	request->waiter = NULL;
	request->done = NULL;
	request->hold_done = NULL;
	request->session_done = NULL;
	return report;
}

/* Reports `status` to the program, while the request continues under its sequence. A second release could end the grant
 * of another shared hold. Returns false if out of memory. */
static bool disown(struct lockd_client *client, struct lockd__request *request, enum lockd_status status) {
	struct lockd__request *report = split_report(client, request);

	if (!report)
		return false;
	report->status = request->status = status;
	request->grant.sequence = request->number;
	if (request->number)
		lockd__session_note(request->session, request);
	if (request->nowait.registered && status == LOCKD_SESSION_EXPIRED)
		lockd__nowait_remove(client, request);
	request->number = 0;
	lockd__driver_signal(&request->session->whole->resolved);
	report_result(client, report);
	return true;
}

/* A client that is being closed has no time left for the releases that the program has already waited for. */
static bool outlives_withdrawal(const struct lockd__request *request, enum lockd_status status) {
	bool detaches = request->session->whole->detaching;

	if (request->kind == LOCKD__RELEASE)
		return status == LOCKD_SESSION_EXPIRED || detaches || !request->number;
	return lockd__request_is_entrust(request) && detaches && status == LOCKD_CLOSED;
}

void lockd__requests_withdraw(struct lockd_client *client, struct lockd_session *session, enum lockd_status status) {
	struct lockd__requests errands = TAILQ_HEAD_INITIALIZER(errands), later = TAILQ_HEAD_INITIALIZER(later);
	struct lockd__request *request, *next, *errand;

	/* All end before anything is sent: that might be one of them. */
	TAILQ_FOREACH_SAFE (request, &session->requests, member, next) {
		if (request->kind == LOCKD__CANCEL || (status == LOCKD_CLOSED && lockd__request_is_lookup(request)))
			continue;
		if (outlives_withdrawal(request, status) && disown(client, request, status))
			continue;
		errand = take_spare(request);
		/* A waiter that is not parked holds back the cluster's window, so its cancellation goes first. */
		if (errand)
			TAILQ_INSERT_TAIL(request->parked ? &later : &errands, errand, link);
		lockd__request_finish(client, request, status, 0, 0);
	}
	TAILQ_CONCAT(&errands, &later, link);
	while ((errand = TAILQ_FIRST(&errands))) {
		TAILQ_REMOVE(&errands, errand, link);
		errand->order = client->next_order++;
		lockd__request_submit(client, errand);
	}
}

/* Why it has had no effect. Who asks just one node wants to hear of that one. */
enum lockd_status lockd__request_why_unsent(const struct lockd__request *request) {
	return !request->pinned && lockd__quorum_lacks_space(request->home) ? LOCKD_DISK_FULL : LOCKD_UNREACHABLE;
}

enum lockd_status lockd__request_abandon(struct lockd_client *client, struct lockd__request *request) {
	enum lockd__timeout_action action = lockd__request_type(request)->on_timeout;
	bool begun = request->state == LOCKD__SENT || request->in_doubt;
	enum lockd_status status = begun ? LOCKD_DEADLINE : lockd__request_why_unsent(request);

	request->waiter = NULL;
	forget_earlier_refusal(client, request);
	if (request->state == LOCKD__SENT && !lockd__request_needs_leader(request)) {
		request->connection->read_timed_out = true;
		lockd__client_kick(client);
	}
	if (action == LOCKD__CONTINUE)
		return request->kind == LOCKD__RELEASE ? LOCKD_DEADLINE : status;
	if (!begun || action == LOCKD__DROP)
		lockd__request_finish(client, request, status, 0, 0);
	else if (action == LOCKD__UNDO)
		lockd__request_cancel(client, request);
	return status;
}

bool lockd__request_time_out(struct lockd_client *client, struct lockd__request *request) {
	struct lockd__request *report = split_report(client, request);

	if (!report)
		return false;
	keep_grant(request, &report->grant);
	report->status = lockd__request_abandon(client, request);
	report_result(client, report);
	return true;
}

/* ---- Waiting ---------------------------------------------------------------------------------------------------- */

enum lockd_status lockd__request_run(struct lockd_session *session, struct lockd__request *request, int timeout_ms) {
	struct lockd__waiter waiter = {0};

	request->waiter = &waiter;
	lockd__request_submit(session->client, request);
	return lockd__waiter_wait(session->client, &waiter, request,
				  lockd__clock_deadline_us(lockd__clock_us(), timeout_ms));
}

enum lockd_status lockd__waiter_wait(struct lockd_client *client, struct lockd__waiter *waiter,
				     struct lockd__request *request, int64_t deadline_us) {
	waiter->deadline_us = deadline_us;
	while (!waiter->done && lockd__clock_us() < deadline_us)
		lockd__driver_wait(client, &waiter->cond, deadline_us);
	if (!waiter->done) {
		waiter->grant.sequence = request->number;
		keep_grant(request, &waiter->grant);
		waiter->status = lockd__request_abandon(client, request);
	}
	return waiter->status;
}

enum lockd_status lockd__request_run_cancellable(struct lockd_client *client, struct lockd__request *request,
						 struct lockd__waiter *waiter, int64_t deadline_us,
						 const struct lockd__cancellation *cancellation) {
	request->waiter = waiter;
	waiter->deadline_us = deadline_us;
	lockd__request_submit(client, request);
	while (!waiter->done && lockd__clock_us() < deadline_us)
		lockd__driver_wait_cancellable(client, &waiter->cond, deadline_us, cancellation);
	return waiter->done ? waiter->status : lockd__waiter_wait(client, waiter, request, 0);
}

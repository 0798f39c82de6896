/* SPDX-License-Identifier: Apache-2.0 */
#include "lockd/node/serve/watch.h"

#include "lockd/node/serve/field.h"
#include "lockd/node/serve/access.h"
#include "api/limits.h"
#include "api/slot.h"
#include "lockd/node/base/memory.h"
#include "lockd/node/serve/read.h"
#include "lockd/node/replica.h"

#include <lockd/status.h>

static int watch_compare_id(const struct watch *a, const struct watch *b) {
	if (a->connection != b->connection)
		return a->connection < b->connection ? -1 : 1;
	return a->id < b->id ? -1 : a->id > b->id;
}

static int watch_compare_name(const struct watch *a, const struct watch *b) {
	int order = field_compare((ProtobufCBinaryData){a->n, a->name}, (ProtobufCBinaryData){b->n, b->name});

	return order != 0 ? order : watch_compare_id(a, b);
}

RB_GENERATE_INTERNAL(watches_by_name, watch, by_name, watch_compare_name, __attribute__((unused)) static)
RB_GENERATE_INTERNAL(watches_by_id, watch, by_id, watch_compare_id, __attribute__((unused)) static)

/* ---- Which there are ----------------------------------------------------------------------------------------------
 */

static enum usage_resource watch_resource(const struct replica *replica, bool is_prefix) {
	return (is_prefix ? USAGE_WATCHES : USAGE_OBSERVERS) + replica->group - 1;
}

static void watch_free(struct watches *watches, struct watch *watch) {
	struct replica *replica = watch->task.replica;

	if (watch->current)
		RB_REMOVE(watches_by_name, &watches->by_name, watch);
	if (watch->is_prefix)
		LIST_REMOVE(watch, in_prefixes);
	RB_REMOVE(watches_by_id, &watches->by_id, watch);
	read_queue_remove(&watch->task);
	usage_remove(replica->node, watch->task.client->usage, watch_resource(replica, watch->is_prefix), 1);
	free(watch);
}

static struct watch *watch_find(struct watches *watches, node_connection connection, uint64_t id) {
	struct watch key = {.connection = connection, .id = id};

	return RB_FIND(watches_by_id, &watches->by_id, &key);
}

struct watch *watch_start(struct replica *replica, const struct asker *asker, ProtobufCBinaryData name, bool is_prefix,
			  size_t size) {
	const enum usage_resource resource = watch_resource(replica, is_prefix);
	struct node *node = replica->node;
	struct client *client = client_find(node, asker->connection);
	Client__Reply reply = CLIENT__REPLY__INIT;
	struct watch *watch;

	if (watch_find(&replica->watches, asker->connection, asker->id)) {
		client_reply_status(node, asker->connection, asker->id, LOCKD_INVALID,
				    "another watch or observe request on this connection uses the same frame ID");
		return NULL;
	}
	if (!usage_admits(node, client->usage, resource, is_prefix ? LIMIT_STREAMS_MAX : LIMIT_OBSERVERS_MAX, 1)) {
		client_reply_status(node, asker->connection, asker->id, LOCKD_LIMIT,
				    is_prefix ? "the cluster has reached its limit on watches; stop those that you no longer need"
					      : "the cluster has reached its limit on observers; stop those that you no longer need");
		return NULL;
	}
	usage_add(node, client->usage, resource, 1);
	reply.revision = replica_revision(replica);
	client_reply(node, asker->connection, asker->id, &reply);

	watch = memory_new(size + name.len);
	*watch = (struct watch){.task = {.replica = replica, .client = client, .is_watch = true},
				.is_prefix = is_prefix,
				.connection = asker->connection,
				.id = asker->id,
				.n = name.len,
				.name = (uint8_t *)watch + size};
	if (name.len > 0)
		memcpy(watch->name, name.data, name.len);
	RB_INSERT(watches_by_id, &replica->watches.by_id, watch);
	if (is_prefix)
		LIST_INSERT_HEAD(&replica->watches.prefixes, watch, in_prefixes);
	return watch;
}

bool watch_unobserve(struct replica *replica, node_connection connection, uint64_t id) {
	struct watch *watch = watch_find(&replica->watches, connection, id);

	if (!watch)
		return false;
	watch_free(&replica->watches, watch);
	return true;
}

void watches_forget_connection(struct replica *replica, node_connection connection) {
	struct watch key = {.connection = connection}, *watch;

	while ((watch = RB_NFIND(watches_by_id, &replica->watches.by_id, &key)) && watch->connection == connection)
		watch_free(&replica->watches, watch);
}

void watches_clear(struct watches *watches) {
	while (!RB_EMPTY(&watches->by_id))
		watch_free(watches, RB_ROOT(&watches->by_id));
}

/* An observer that was up to date has received the changes of all entries before the one that is being applied. */
static void watch_queue(struct replica *replica, struct watch *watch) {
	const state_revision received = (state_applied(replica->state) << 16) - 1;

	if (watch->current) {
		RB_REMOVE(watches_by_name, &replica->watches.by_name, watch);
		if (watch->after < received)
			watch->after = received;
	}
	watch->current = false;
	read_queue_add(&watch->task);
}

/* The next step of each observer checks its permission. */
void watches_judge(struct replica *replica) {
	struct watch *watch, *next;

	RB_FOREACH_SAFE (watch, watches_by_name, &replica->watches.by_name, next)
		watch_queue(replica, watch);
}

static void watch_step_moved(struct read_task *task) {
	struct watch *watch = (struct watch *)task;

	client_reply_status(task->replica->node, watch->connection, watch->id, LOCKD_MOVED, NULL);
	watch_free(&task->replica->watches, watch);
}

void watches_depart(struct replica *replica, uint32_t slot) {
	struct watch *watch;

	RB_FOREACH (watch, watches_by_id, &replica->watches.by_id) {
		if (watch->is_prefix || slot_of_name(watch->name, watch->n) != slot)
			continue;
		watch->task.step = watch_step_moved;
		watch_queue(replica, watch);
	}
}

static void watch_step_resigned(struct read_task *task) {
	struct watch *watch = (struct watch *)task;

	client_redirect(task->replica, watch->connection, watch->id, NULL);
	watch_free(&task->replica->watches, watch);
}

void watches_resign(struct replica *replica) {
	struct watch *watch;

	RB_INIT(&replica->watches.by_name);
	RB_FOREACH (watch, watches_by_id, &replica->watches.by_id) {
		watch->task.step = watch_step_resigned;
		watch->current = false;
		read_queue_add(&watch->task);
	}
}

/* ---- What they see ------------------------------------------------------------------------------------------------
 */

void watch_send(struct replica *replica, node_connection connection, uint64_t id, const Client__Event *event) {
	struct node_bytes body = turn_pack(&replica->node->turn, &event->base);

	client_event(replica->node, connection, id, &body);
}

static struct node_bytes watch_pack_change(struct replica *replica, const struct state_change *change) {
	Client__Event event = CLIENT__EVENT__INIT;
	struct read_session holder;

	event.kind = change->token > 0 ? CLIENT__EVENT__KIND__LEADER : CLIENT__EVENT__KIND__VACANT;
	event.revision = change->revision;
	event.token = change->token;
	if (change->token > 0) {
		event.value = read_text(change->value);
		event.holder = read_fill_session(replica, change->holder, &holder);
	}
	return turn_pack(&replica->node->turn, &event.base);
}

static void watch_tell(struct replica *replica, const struct watch *watch, const struct state_change *change) {
	struct node_bytes body = watch_pack_change(replica, change);

	client_event(replica->node, watch->connection, watch->id, &body);
}

/* Since when the lock is as it is, or later: an heir's session begins with what it takes over, while others may come to
 * lead a shared lock, or get another token, long after their grant. */
static state_revision watch_since(const struct replica *replica, const struct state_lock *lock) {
	if (lock->holder == 0 || lock->terms.of > 0 || lock->terms.keep)
		return replica_revision(replica);
	if (lock->value_changed > lock->holder)
		return lock->value_changed;
	return lock->granted > lock->holder ? lock->granted : lock->holder;
}

/* Who holds the lock, as one event. */
static struct state_change watch_affairs(struct replica *replica, const struct watch *watch) {
	struct state_lock lock;

	if (!state_get_lock(replica->state, watch->name, watch->n, &lock))
		return (struct state_change){.revision = replica_revision(replica)};
	return (struct state_change){.revision = watch_since(replica, &lock),
				     .value = lock.value,
				     .token = lock.token,
				     .holder = lock.holder};
}

/* The history does not reach back to `after`. If the holder and its value are older, nothing has changed. */
static void watch_gap(struct replica *replica, const struct watch *watch) {
	struct state_change affairs = watch_affairs(replica, watch);
	Client__Event gap = CLIENT__EVENT__INIT;

	if (affairs.token > 0 && affairs.revision <= watch->after)
		return;
	gap.kind = CLIENT__EVENT__KIND__GAP;
	gap.revision = affairs.revision;
	watch_send(replica, watch->connection, watch->id, &gap);
	watch_tell(replica, watch, &affairs);
}

static void watch_make_current(struct replica *replica, struct watch *watch) {
	watch->current = true;
	replica->node->reads.examined += 2 * STATE_WORK_SEARCH;
	RB_INSERT(watches_by_name, &replica->watches.by_name, watch);
}

static void watch_step(struct read_task *task) {
	struct watch *watch = (struct watch *)task;
	struct replica *replica = task->replica;
	struct state_change change;
	int r;

	if (!access_may_see(replica, watch->connection, (ProtobufCBinaryData){.len = watch->n, .data = watch->name})) {
		denial_log_write(replica, watch->connection, "observe",
				 (struct node_bytes){.bytes = watch->name, .n = watch->n});
		reply_denied(replica->node, watch->connection, watch->id);
		watch_free(&replica->watches, watch);
		return;
	}
	while ((r = state_next_change(replica->state, watch->name, watch->n, watch->after, &change, NULL)) == 0) {
		watch_tell(replica, watch, &change);
		watch->after = change.revision;
		if (!read_queue_may_continue(replica->node)) {
			read_queue_add(task);
			return;
		}
	}
	if (r == 2)
		watch_gap(replica, watch);
	watch_make_current(replica, watch);
}

void watch_observe(struct replica *replica, const struct asker *asker, const Client__Observe *observe) {
	struct watch *watch = watch_start(replica, asker, observe->name, false, sizeof *watch);

	if (!watch)
		return;
	watch->task.step = watch_step;
	watch->after = observe->after;
	if (observe->after == 0) {
		struct state_change affairs = watch_affairs(replica, watch);

		watch_tell(replica, watch, &affairs);
	} else if (observe->after < state_get_place(replica->state, slot_of_name(watch->name, watch->n))->arrived) {
		watch_gap(replica, watch);
	} else {
		read_queue_add(&watch->task);
		return;
	}
	watch_make_current(replica, watch);
}

static bool watch_is_of(const struct watch *watch, struct state_text name) {
	return watch->n == name.n && memcmp(watch->name, name.bytes, name.n) == 0;
}

void watches_push(struct replica *replica, const struct state_outcome *outcome) {
	struct state_change change = {.revision = outcome->revision,
				      .value = outcome->value,
				      .token = outcome->token,
				      .holder = outcome->session};
	struct watch key, *watch, *next;
	struct node_bytes body;

	if (RB_EMPTY(&replica->watches.by_name))
		return;
	key = (struct watch){.n = outcome->name.n, .name = (uint8_t *)outcome->name.bytes};
	watch = RB_NFIND(watches_by_name, &replica->watches.by_name, &key);
	if (!watch || !watch_is_of(watch, outcome->name))
		return;
	/* A crowd that watches one lock shares one body. */
	body = watch_pack_change(replica, &change);
	for (; watch && watch_is_of(watch, outcome->name); watch = next) {
		next = RB_NEXT(watches_by_name, &replica->watches.by_name, watch);
		if (!read_queue_begin_step(replica->node, watch->task.client)) {
			watch_queue(replica, watch);
			continue;
		}
		client_event(replica->node, watch->connection, watch->id, &body);
		watch->after = change.revision;
		(void)read_queue_end_step(replica->node);
	}
}

/* SPDX-License-Identifier: Apache-2.0 */
#include "lockd/node/serve/recall.h"

#include "lockd/node/base/memory.h"
#include "lockd/node/base/reply_fields.h"
#include "lockd/node/replica.h"
#include "lockd/node/write/grant_reply.h"

#include <lockd/status.h>

/* The last grant that was examined for a new subscriber. A session can have more outstanding recalls than its connection
 * can buffer, so they are sent in portions. */
struct recall_replay {
	struct read_task task;
	struct subscription *subscription;
	bool forbidden_only; /* the other recalls have been sent */
	bool reviews_next;   /* afterwards, the next subscription of the connection is reviewed */
	uint64_t sequence;
	uint32_t name_n;
	uint8_t name[LIMIT_NAME_BYTES_MAX];
};

static int subscription_compare_session(const struct subscription *a, const struct subscription *b) {
	return a->session < b->session ? -1 : a->session > b->session;
}

static int subscription_compare_connection(const struct subscription *a, const struct subscription *b) {
	if (a->connection != b->connection)
		return a->connection < b->connection ? -1 : 1;
	return subscription_compare_session(a, b);
}

RB_GENERATE_INTERNAL(subscriptions_by_session, subscription, by_session, subscription_compare_session,
		     __attribute__((unused)) static)
RB_GENERATE_INTERNAL(subscriptions_by_connection, subscription, by_connection, subscription_compare_connection,
		     __attribute__((unused)) static)

static void replay_step(struct read_task *task);

static void replay_start(struct replica *replica, struct subscription *subscription) {
	subscription->replay = memory_new(sizeof *subscription->replay);
	subscription->replay->task = (struct read_task){.step = replay_step,
							.replica = replica,
							.client = client_find(replica->node, subscription->connection)};
	subscription->replay->subscription = subscription;
	read_queue_add(&subscription->replay->task);
}

static void subscription_review(struct replica *replica, struct subscription *subscription) {
	if (!subscription->replay) {
		replay_start(replica, subscription);
		subscription->replay->forbidden_only = true;
	}
	subscription->replay->sequence = subscription->replay->name_n = 0;
	subscription->replay->reviews_next = true;
}

static void replay_free(struct recall_replay *replay) {
	struct subscription *next = RB_NEXT(subscriptions_by_connection, NULL, replay->subscription);

	if (replay->reviews_next && next && next->connection == replay->subscription->connection)
		subscription_review(replay->task.replica, next);
	replay->subscription->replay = NULL;
	read_queue_remove(&replay->task);
	free(replay);
}

static struct subscription *subscription_find(struct attentions *attentions, state_session_id session) {
	struct subscription key = {.session = session};

	return RB_FIND(subscriptions_by_session, &attentions->by_session, &key);
}

static void subscription_free(struct attentions *attentions, struct subscription *subscription) {
	if (subscription->replay)
		replay_free(subscription->replay);
	RB_REMOVE(subscriptions_by_session, &attentions->by_session, subscription);
	RB_REMOVE(subscriptions_by_connection, &attentions->by_connection, subscription);
	free(subscription);
}

static void subscription_new(struct replica *replica, const struct asker *asker, state_session_id session) {
	struct attentions *attentions = &replica->attentions;
	struct subscription *subscription = subscription_find(attentions, session);

	/* As in seat_wait(), this may be a late copy. The client then has to subscribe again. */
	if (subscription && subscription->connection != asker->connection && asker->id < subscription->id)
		client_reply_status(replica->node, subscription->connection, subscription->id, LOCKD_BUSY, NULL);
	if (subscription)
		subscription_free(attentions, subscription);
	subscription = memory_new(sizeof *subscription);
	subscription->session = session;
	subscription->connection = asker->connection;
	subscription->id = asker->id;
	replay_start(replica, subscription);
	RB_INSERT(subscriptions_by_session, &attentions->by_session, subscription);
	RB_INSERT(subscriptions_by_connection, &attentions->by_connection, subscription);
}

static void subscription_notify(struct replica *replica, const struct subscription *subscription,
				Client__Event__Kind kind, const struct state_grant *grant) {
	Client__Event event = CLIENT__EVENT__INIT;

	event.kind = kind;
	event.revision = replica_revision(replica);
	event.token = grant->token;
	event.name = read_text(grant->name);
	event.sequence = grant->sequence;
	event.seized = kind == CLIENT__EVENT__KIND__RECALLED && grant->terms.seized;
	watch_send(replica, subscription->connection, subscription->id, &event);
}

void attend_begin(struct replica *replica, const struct asker *asker, const Client__Request *request) {
	const Client__SessionId *id = request->session;
	const Client__HeldPage *page = request->held_page;
	Client__Reply reply = CLIENT__REPLY__INIT;
	struct state_session session;

	if (!state_get_session(replica->state, id->opened, &session) || session.epoch != id->epoch ||
	    session.group != id->group || session.detached) {
		client_reply_status(replica->node, asker->connection, asker->id, LOCKD_SESSION_EXPIRED, NULL);
		return;
	}
	reply.revision = replica_revision(replica);
	reply.listed = page != NULL;
	if (page)
		held_fill_page(replica, session.id, page->after, &reply);
	client_reply(replica->node, asker->connection, asker->id, &reply);
	if (!page || page->after == 0)
		subscription_new(replica, asker, session.id);
}

/* The library acquires a cached lock without asking the cluster, so a rule can reach it only through a recall. */
static bool grant_is_forbidden(const struct replica *replica, state_session_id id, const struct state_grant *grant) {
	struct state_session session;

	return grant->terms.keep && state_has_rules(replica->state) &&
	       state_get_session(replica->state, id, &session) &&
	       !state_may(replica->state, session.principal, STATE_MAY_LOCK, grant->name);
}

static bool replay_includes(const struct replica *replica, const struct recall_replay *replay,
			    const struct state_grant *grant) {
	if (grant->terms.recalled)
		return !replay->forbidden_only;
	return grant_is_forbidden(replica, replay->subscription->session, grant);
}

static void replay_step(struct read_task *task) {
	struct recall_replay *replay = (struct recall_replay *)task;
	struct replica *replica = task->replica;
	const struct subscription *subscription = replay->subscription;
	struct state_grant grant = {.sequence = replay->sequence, .name = {replay->name, replay->name_n}};

	while (state_next_held(replica->state, subscription->session, grant.sequence, grant.name, &grant)) {
		if (replay_includes(replica, replay, &grant))
			subscription_notify(replica, subscription, CLIENT__EVENT__KIND__RECALLED, &grant);
		replica->node->reads.examined += STATE_WORK_SEARCH;
		if (!read_queue_may_continue(replica->node)) {
			replay->sequence = grant.sequence;
			replay->name_n = grant.name.n;
			memcpy(replay->name, grant.name.bytes, grant.name.n);
			read_queue_add(task);
			return;
		}
	}
	replay_free(replay);
}

/* Begins with the first subscription of each connection, because there can be one for every session. */
void attentions_review(struct replica *replica) {
	struct subscription key = {0}, *first;

	while ((first = RB_NFIND(subscriptions_by_connection, &replica->attentions.by_connection, &key))) {
		subscription_review(replica, first);
		key.connection = first->connection + 1;
	}
}

void attend_tell(struct replica *replica, const struct state_outcome *outcome) {
	const struct subscription *subscription = subscription_find(&replica->attentions, outcome->session);
	const struct state_grant grant = {
		.name = outcome->name,
		.sequence = outcome->sequence,
		.token = outcome->token,
		.terms.seized = outcome->seized,
	};

	if (!subscription)
		return;
	subscription_notify(replica, subscription,
			    outcome->kind == STATE_TAKEN ? CLIENT__EVENT__KIND__BROKEN : CLIENT__EVENT__KIND__RECALLED,
			    &grant);
}

void attend_split(struct replica *replica, state_session_id session) {
	const struct subscription *subscription = subscription_find(&replica->attentions, session);

	if (subscription)
		client_reply_status(replica->node, subscription->connection, subscription->id, LOCKD_MOVED, NULL);
	attend_end_session(replica, session);
}

void attend_end_session(struct replica *replica, state_session_id session) {
	struct subscription *subscription = subscription_find(&replica->attentions, session);

	if (subscription)
		subscription_free(&replica->attentions, subscription);
}

void attentions_forget_connection(struct replica *replica, node_connection connection) {
	struct subscription key = {.connection = connection}, *subscription;

	while ((subscription = RB_NFIND(subscriptions_by_connection, &replica->attentions.by_connection, &key)) &&
	       subscription->connection == connection)
		subscription_free(&replica->attentions, subscription);
}

void attentions_clear(struct attentions *attentions) {
	while (!RB_EMPTY(&attentions->by_session))
		subscription_free(attentions, RB_ROOT(&attentions->by_session));
}

void attentions_resign(struct replica *replica) {
	struct subscription *subscription;

	RB_FOREACH (subscription, subscriptions_by_session, &replica->attentions.by_session)
		client_redirect(replica, subscription->connection, subscription->id, NULL);
	attentions_clear(&replica->attentions);
}

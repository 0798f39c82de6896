/* SPDX-License-Identifier: Apache-2.0 */
#include "lockd/node/serve/keepalive.h"

#include "lockd/node/serve/access.h"
#include "lockd/node/serve/named_lease.h"
#include "api/limits.h"
#include "lockd/node/write/grant_reply.h"
#include "lockd/node/base/memory.h"
#include "lockd/node/replica.h"

#include <assert.h>
#include <lockd/status.h>
#include <string.h>

static const Client__KeepAlive *keepalive_unpack(struct replica *replica, const struct query *query) {
	const Client__Request *request = node_unpack_request(replica->node, query->body, query->n);

	assert(request && request->body_case == CLIENT__REQUEST__BODY_KEEP_ALIVE);
	return request->keep_alive;
}

/* The lease of a session that a client names; NULL: it has ended, never was, or is somebody else's. */
static struct lease *keepalive_find(const struct replica *replica, const struct query *query,
				    const Client__KeepAlive *request, state_session_id session) {
	struct lease *lease = lease_find(&replica->leases, session);

	if (!lease || lease->epoch != request->epoch || lease->group != request->group || lease->detached ||
	    !access_owns(replica, query->asker.connection, session))
		return NULL;
	return lease;
}

static uint32_t keepalive_status(const struct lease *lease) {
	if (!lease)
		return LOCKD_SESSION_EXPIRED;
	return lease->barred ? LOCKD_RECALLED : LOCKD_OK;
}

static void keepalive_reply(struct replica *replica, const struct query *query, uint32_t *statuses) {
	Client__Reply reply = CLIENT__REPLY__INIT;

	reply.status = LOCKD_OK;
	reply.n_keep_alives = query->sessions;
	reply.keep_alives = statuses;
	for (size_t i = 0; i < query->sessions; i++)
		replica->node->tally.kept_alive += statuses[i] == LOCKD_OK;
	client_reply(replica->node, query->asker.connection, query->asker.id, &reply);
}

/* A session may have ended or been revoked meanwhile. A refusal stays, because it has not restarted the timer. */
static void keepalive_reply_renewed(struct replica *replica, const struct query *query) {
	const Client__KeepAlive *request = keepalive_unpack(replica, query);
	state_session_id session = 0;

	for (size_t i = 0; i < request->n_sessions; i++) {
		session += request->sessions[i];
		if (query->statuses[i] == LOCKD_OK)
			query->statuses[i] = keepalive_status(keepalive_find(replica, query, request, session));
		if (query->statuses[i] == LOCKD_OK)
			lease_assert_promise(replica, session, query->arrived, false);
	}
	keepalive_reply(replica, query, query->statuses);
}

static uint64_t keepalive_propose_renewed(struct replica *replica, uint64_t *opened, size_t n) {
	Command__Renewed renewed = COMMAND__RENEWED__INIT;

	renewed.term = replica->status.term;
	renewed.n_opened = n;
	renewed.opened = opened;
	return pending_push_own(replica, OWN_COMMAND(RENEWED, .renewed = &renewed));
}

/* Sessions that need a RENEWED, gathered until a command is full. */
struct keepalive_renewals {
	uint64_t *opened; /* room for LIMIT_SESSIONS_PER_COMMAND; NULL: none was needed so far */
	size_t n;
	uint64_t ticket; /* the last one that must be applied before the answer; 0: none */
};

static void keepalive_flush(struct replica *replica, struct keepalive_renewals *renewals) {
	if (renewals->n == 0)
		return;
	renewals->ticket = keepalive_propose_renewed(replica, renewals->opened, renewals->n);
	assert(lease_find(&replica->leases, renewals->opened[0])->renewal == renewals->ticket);
	renewals->n = 0;
}

static void keepalive_hear(struct replica *replica, struct lease *lease, raft_usec arrived,
			   struct keepalive_renewals *renewals) {
	const struct pendings *pendings = &replica->pendings;

	if (!lease_is_marked(lease, pendings->applied)) {
		lease_hear(lease, arrived);
		return;
	}
	if (lease->quarters == 0) {
		/* A RENEWED that another keep-alive caused is on its way. */
		if (lease->renewal > renewals->ticket)
			renewals->ticket = lease->renewal;
		lease_hear(lease, arrived);
		return;
	}
	/* The ticket that the command gets when it is flushed: nothing else is queued before. */
	lease_renew(&replica->leases, lease, arrived, pendings->issued + 1);
	if (!renewals->opened)
		renewals->opened =
			turn_alloc(&replica->node->turn, LIMIT_SESSIONS_PER_COMMAND * sizeof *renewals->opened);
	renewals->opened[renewals->n++] = lease->session;
	if (renewals->n == LIMIT_SESSIONS_PER_COMMAND)
		keepalive_flush(replica, renewals);
}

/* The list is in order of ticket; a ticket is rarely older than one that waits already. */
static void keepalive_wait(struct replica *replica, struct query *query, uint64_t ticket) {
	struct query_list *list = &replica->queries.renewing;
	struct query *before = TAILQ_LAST(list, query_list);

	query->ticket = ticket;
	while (before && before->ticket > ticket)
		before = TAILQ_PREV(before, query_list, link);
	if (before)
		TAILQ_INSERT_AFTER(list, before, query, link);
	else
		TAILQ_INSERT_HEAD(list, query, link);
}

/* The Open has restarted the session's timer, so the reply may promise the whole TTL. */
#define KEEPALIVE_RENEWED UINT32_MAX

static void keepalive_reply_opened(struct replica *replica, const struct asker *asker, state_session_id id,
				   raft_usec arrived, uint32_t max_ms) {
	Client__Reply reply = CLIENT__REPLY__INIT;
	Client__SessionId wire = CLIENT__SESSION_ID__INIT;
	struct state_session session;

	/* Ended meanwhile: an expired session is never silently opened again. */
	if (!state_get_session(replica->state, id, &session) || session.detached) {
		client_reply_status(replica->node, asker->connection, asker->id, LOCKD_SESSION_EXPIRED, NULL);
		return;
	}
	wire.epoch = session.epoch;
	wire.group = session.group;
	wire.opened = id;
	reply.status = LOCKD_OK;
	reply.session = &wire;
	reply.ttl_ms = session.ttl_ms;
	reply.revision = id;
	reply.client_hash = session.client_hash;
	reply.parking = true;
	/* Every library computes its lease from this field, and takes 0 for the full TTL. */
	if (!session.renewable || max_ms != KEEPALIVE_RENEWED) {
		uint32_t left_ms = lease_left_ms(replica, id);

		left_ms = left_ms < max_ms ? left_ms : max_ms;
		reply.barred = true;
		reply.ttl_ms = (uint32_t)(group_clock_left(replica, session.timer, (raft_usec)left_ms * 1000) / 1000);
		if (reply.ttl_ms == 0) {
			client_reply_status(replica->node, asker->connection, asker->id, LOCKD_BUSY, NULL);
			return;
		}
	} else {
		lease_assert_promise(replica, id, arrived, false);
	}
	/* An heir begins with what it has taken over. */
	if (session.floor > 1 && !session.guest) {
		/* One entry can contain thousands of these requests, and each reply can be a full page. The client
		 * repeats a request with an unknown outcome, and its nonce then finds the same session. */
		if (session.held > 0 && replica->node->turn.client_bytes > LIMIT_OUTPUT_BYTES_BURST) {
			client_reply_status(replica->node, asker->connection, asker->id, LOCKD_LEADER_CHANGED, NULL);
			return;
		}
		reply.next_sequence = session.floor;
		held_fill_page(replica, id, 0, &reply);
	}
	client_reply(replica->node, asker->connection, asker->id, &reply);
}

void keepalive_serve(struct replica *replica, struct query *query) {
	const Client__KeepAlive *request = keepalive_unpack(replica, query);
	const struct lease_observation renewal = lease_observation_of(replica, &query->asker, query->arrived);
	struct queries *queries = &replica->queries;
	const size_t bytes = request->n_sessions * sizeof(uint32_t);
	uint32_t *statuses = turn_alloc(&replica->node->turn, bytes);
	struct keepalive_renewals renewals = {0};
	state_session_id session = 0;

	for (size_t i = 0; i < request->n_sessions; i++) {
		struct lease *lease = keepalive_find(replica, query, request, session += request->sessions[i]);

		statuses[i] = keepalive_status(lease);
		if (statuses[i] == LOCKD_OK) {
			lease_observe(lease, renewal);
			keepalive_hear(replica, lease, query->arrived, &renewals);
		}
	}
	keepalive_flush(replica, &renewals);

	if (renewals.ticket == 0) {
		keepalive_reply(replica, query, statuses);
		query_free(replica, &queries->keep_alives, query);
		return;
	}
	query->statuses = memcpy(memory_new(bytes), statuses, bytes);
	TAILQ_REMOVE(&queries->keep_alives, query, link);
	keepalive_wait(replica, query, renewals.ticket);
}

void keepalive_opened(struct replica *replica, const struct pending *pending, state_session_id session) {
	struct lease *lease = lease_find(&replica->leases, session);
	struct keepalive_renewals renewals = {0};
	uint32_t max_ms = KEEPALIVE_RENEWED;
	struct query *query;

	if (!lease) { /* The same entry has closed the session again. */
		max_ms = 0;
	} else if (lease->barred) {
		/* The remaining time is only this leader's reading. It binds later leaders once the log has the RENEWED
		 * on which it is based, and a Tick that keeps their group clocks from being ahead of ours. */
		max_ms = lease_left_ms(replica, session);
		renewals.ticket = group_clock_record(replica);
		if (renewals.ticket < lease->renewal)
			renewals.ticket = lease->renewal;
	} else {
		lease_observe(lease, lease_observation_of(replica, &pending->asker, pending->arrived));
		keepalive_hear(replica, lease, pending->arrived, &renewals);
		keepalive_flush(replica, &renewals);
	}
	if (renewals.ticket <= replica->pendings.applied) {
		keepalive_reply_opened(replica, &pending->asker, session, pending->arrived, max_ms);
		return;
	}
	query = memory_new(sizeof *query);
	query->kind = QUERY_OPENED;
	query->asker = pending->asker;
	query->arrived = pending->arrived;
	query->session = session;
	query->ttl_ms = max_ms;
	keepalive_wait(replica, query, renewals.ticket);
}

void keepalive_lease(struct replica *replica, const struct pending *pending, const struct state_outcome *outcome) {
	struct lease *lease = lease_find(&replica->leases, outcome->session);
	struct keepalive_renewals renewals = {0};
	struct state_session session;
	struct query *query;

	if (!lease || !state_get_session(replica->state, outcome->session, &session)) {
		named_lease_retry(replica, &pending->asker);
		return;
	}
	if (!lease->barred) {
		lease_observe(lease, lease_observation_of(replica, &pending->asker, pending->arrived));
		lease->observed.by_name = true;
		lease_clear_marks(replica, lease);
		keepalive_hear(replica, lease, pending->arrived, &renewals);
		keepalive_flush(replica, &renewals);
		lease_follow_ttl(replica, lease, &session);
	}
	if (outcome->status == LOCKD_QUEUED) {
		named_lease_reply_queued(replica, &pending->asker, outcome, session.ttl_ms);
	} else if (renewals.ticket == 0) {
		named_lease_reply(replica, &pending->asker, outcome->session, pending->arrived);
	} else {
		query = memory_new(sizeof *query);
		query->kind = QUERY_LEASE;
		query->asker = pending->asker;
		query->arrived = pending->arrived;
		query->session = outcome->session;
		query->ttl_ms = session.ttl_ms;
		keepalive_wait(replica, query, renewals.ticket);
	}
}

/* Marks that follow the query's RENEWED may count in a shorter TTL or in the claim period, even if the TTL is the same
 * again, and would cut the promise short. The command that ended the shorter period has then caused a later RENEWED. */
static void keepalive_reply_lease(struct replica *replica, const struct query *query) {
	const struct lease *lease = lease_find(&replica->leases, query->session);
	struct state_session session;

	if (!lease || !state_get_session(replica->state, query->session, &session) || session.ttl_ms > query->ttl_ms ||
	    lease->renewal > replica->pendings.applied)
		named_lease_retry(replica, &query->asker);
	else
		named_lease_reply(replica, &query->asker, query->session, query->arrived);
}

void keepalive_answer(struct replica *replica, struct query *query) {
	if (query->kind == QUERY_OPENED)
		keepalive_reply_opened(replica, &query->asker, query->session, query->arrived, query->ttl_ms);
	else if (query->kind == QUERY_LEASE)
		keepalive_reply_lease(replica, query);
	else
		keepalive_reply_renewed(replica, query);
	query_free(replica, &replica->queries.renewing, query);
}

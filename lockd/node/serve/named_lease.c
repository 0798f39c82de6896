/* SPDX-License-Identifier: Apache-2.0 */
#include "lockd/node/serve/named_lease.h"

#include "lockd/node/base/reply_fields.h"
#include "lockd/node/replica.h"
#include "lockd/node/serve/access.h"
#include "lockd/node/serve/admission.h"
#include "lockd/node/serve/field.h"
#include "lockd/node/write/grant_reply.h"
#include "lockd/node/write/seat.h"
#include "lockd/state/locks/named_lease.h"

#include <lockd/status.h>

static bool is_by_token(const Command__Lease *lease) {
	return lease->nonce.len == 0 &&
	       (lease->action == COMMAND__LEASE__ACTION__RENEW || lease->action == COMMAND__LEASE__ACTION__RELEASE);
}

/* Group 1 records a TTL itself when it applies the command. */
static bool is_declared(const struct replica *replica, uint32_t ttl_ms) {
	return replica->group == NODE_GROUP_MEMBERS ||
	       ttl_ms <= state_get_group(replica->node->replicas[0]->state)->longest_lease_ms;
}

static bool is_granted(const struct replica *replica, const Command__Lease *lease) {
	struct state_session session;

	return state_get_session(replica->state, state_find_lease(replica->state, lease), &session) && session.held > 0;
}

static bool is_once(const Client__Request *request) {
	return request->lease_once.len == LIMIT_NONCE_BYTES;
}

static bool was_executed(const struct replica *replica, const Client__Request *request) {
	return is_once(request) && recent_leases_was_executed(replica, request);
}

/* A copy of an acquire or update that has taken effect becomes a plain renewal. Its reply can then promise a lease, but
 * it can neither acquire the lock again nor undo a later change. */
static void reduce_to_renewal(const struct replica *replica, Command__Lease *lease) {
	ProtobufCBinaryData name = lease->name;
	uint64_t token = lease->token;

	if (lease->action == COMMAND__LEASE__ACTION__ACQUIRE) {
		state_session_id id = state_find_lease(replica->state, lease);
		struct state_session session;
		struct state_grant grant;

		if (!state_get_session(replica->state, id, &session) || session.unclaimed ||
		    !state_next_held(replica->state, id, 1, (struct state_text){0}, &grant))
			return;
		token = grant.token;
	} else if (lease->action != COMMAND__LEASE__ACTION__RENEW) {
		return;
	}
	*lease = (Command__Lease)COMMAND__LEASE__INIT;
	lease->action = COMMAND__LEASE__ACTION__RENEW;
	lease->name = name;
	lease->token = token;
}

void named_lease_complete(const struct replica *replica, const Client__Request *request, Command__Command *command) {
	uint32_t default_ms = field_ttl_ms_min(&replica->node->config.timing);
	Command__Lease *lease = command->lease;
	uint32_t immediate_ms;

	/* Only an acquire has a label. In other commands, the log's format uses that field for lease_once. */
	if (lease->action != COMMAND__LEASE__ACTION__ACQUIRE)
		lease->label = is_once(request) ? request->lease_once : (ProtobufCBinaryData){0};
	lease->holder = (ProtobufCBinaryData){0};
	if (was_executed(replica, request))
		reduce_to_renewal(replica, lease);
	if (is_by_token(lease))
		lease->holder = request->lease_holder;
	/* With a session, the command would bypass the permission check of admission. */
	command->session = NULL;
	/* An update with a call is the last step of an acquire, which must remain able to abandon the grant. */
	lease->call = lease->ttl_version > 0 ? request->call : 0;
	lease->deferred = false;
	if (lease->action != COMMAND__LEASE__ACTION__ACQUIRE && lease->action != COMMAND__LEASE__ACTION__ABANDON)
		return;
	if (default_ms < LIMIT_LEASE_QUEUE_TTL_MS)
		default_ms = LIMIT_LEASE_QUEUE_TTL_MS;
	if (lease->ttl_ms == 0)
		lease->ttl_ms = default_ms;
	lease->queue_ttl_ms = lease->ttl_ms < default_ms ? lease->ttl_ms : default_ms;
	lease->call = request->call;
	immediate_ms = is_once(request) && default_ms < LIMIT_LEASE_ONE_COMMIT_TTL_MS ? LIMIT_LEASE_ONE_COMMIT_TTL_MS
										      : default_ms;
	/* A command can commit long after its caller has given up. A long TTL therefore starts only with a request that
	 * arrives after the grant, and only such a request makes group 1 record the TTL. The waiter that a copy
	 * repeats may be refused before the copy is applied. */
	lease->deferred = lease->action == COMMAND__LEASE__ACTION__ACQUIRE &&
			  (lease->ttl_ms > immediate_ms || !is_declared(replica, lease->ttl_ms) ||
			   was_executed(replica, request)) &&
			  !is_granted(replica, lease);
}

static bool is_plain_renewal(const Command__Lease *lease) {
	return lease->action == COMMAND__LEASE__ACTION__RENEW && lease->nonce.len == 0 && lease->ttl_version == 0;
}

/* Returns the lease's timer if restarting it renews the lease, and NULL if that takes a log entry. */
static struct lease *find_renewable(const struct replica *replica, state_session_id id) {
	struct lease *lease = lease_find(&replica->leases, id);
	struct state_session session;

	if (!lease || !state_get_session(replica->state, id, &session) || !session.renewable || session.unclaimed)
		return NULL;
	/* The caller may know the token from an earlier lease with the same nonce. A command keeps a delayed call from
	 * abandoning this one. */
	if (session.of == STATE_OF_MANY && session.call > 0)
		return NULL;
	/* Only a command clears a mark, or stops the timer that a slot import has started. */
	if (lease_is_marked(lease, replica->pendings.applied) || session.timer.due_us > 0 ||
	    session.timer.pending_us > 0)
		return NULL;
	return lease;
}

bool named_lease_queue_keep_alive(struct replica *replica, const struct asker *asker, const Command__Lease *lease) {
	state_session_id id = is_plain_renewal(lease) ? state_find_lease(replica->state, lease) : 0;

	if (!find_renewable(replica, id) || !access_owns(replica, asker->connection, id))
		return false;
	query_push_lease_keep_alive(replica, asker, id);
	return true;
}

void named_lease_serve_keep_alive(struct replica *replica, const struct query *query) {
	struct lease *lease = find_renewable(replica, query->session);

	if (!lease) {
		named_lease_retry(replica, &query->asker);
		return;
	}
	lease_hear(lease, query->arrived);
	replica->node->tally.kept_alive++;
	lease_observe(lease, lease_observation_of(replica, &query->asker, query->arrived));
	lease->observed.by_name = true;
	named_lease_reply(replica, &query->asker, query->session, query->arrived);
}

/* Decides whether a command that must take effect at most once is answered without the log, and with which status. */
static bool answers_once(const struct replica *replica, const Client__Request *request, int *ret_status) {
	state_session_id id = state_find_lease(replica->state, request->lease);
	const struct lease *timer = lease_find(&replica->leases, id);
	struct state_session session;

	if (was_executed(replica, request)) {
		bool releases = request->lease->action == COMMAND__LEASE__ACTION__RELEASE;

		*ret_status = releases ? LOCKD_OK : LOCKD_STALE;
		return releases || id == 0;
	}
	if (recent_leases_was_refused(replica, request)) {
		*ret_status = LOCKD_HELD;
		return true;
	}
	/* If the pending copy is refused, this one could take the lock after the caller has been told HELD. */
	if (recent_leases_was_admitted(replica, request)) {
		*ret_status = admission_retry_status(request);
		return true;
	}
	/* The state machine ignores the version of a release, and of an update to the current TTL. Any command for the
	 * lease that is admitted but not applied may be about to change the version. */
	*ret_status = LOCKD_MISMATCH;
	return request->lease_version > 0 && timer && state_get_session(replica->state, id, &session) &&
	       (session.ttl_version != request->lease_version || timer->commands > 0);
}

/* Returns OK unless a renewal or release conflicts with the mode of the lease. */
static int check_mode(const struct replica *replica, const Client__Request *request, const char **ret_text) {
	const Command__Lease *lease = request->lease;
	struct state_session session;

	if (!is_by_token(lease))
		return LOCKD_OK;
	if (lease->holder.len == 0 && state_lease_token_is_shared(replica->state, lease)) {
		*ret_text =
			"the shared holders of this lock have the same token; also give the request ID of the acquire";
		return LOCKD_INVALID;
	}
	if (lease->set_value && state_get_session(replica->state, state_find_lease(replica->state, lease), &session) &&
	    session.of > 0) {
		*ret_text = "only an exclusive lease can change its value; omit the value";
		return LOCKD_INVALID;
	}
	return LOCKD_OK;
}

/* Whether the acquire's call was abandoned, or has already found a lease that was then released. A new call may reuse the
 * request ID of a released lease. */
static bool is_late_acquire(const struct replica *replica, const Command__Lease *lease) {
	if (lease->call == 0)
		return false;
	if (recent_leases_call_was_abandoned(replica, lease))
		return true;
	return recent_leases_call_was_released(replica, lease) && state_find_lease(replica->state, lease) == 0;
}

bool named_lease_admit(struct replica *replica, node_connection connection, uint64_t id,
		       const Client__Request *request) {
	const Command__Lease *lease = request->lease;
	bool claims = lease->action == COMMAND__LEASE__ACTION__ACQUIRE && !lease->deferred;
	bool sets_ttl = lease->action == COMMAND__LEASE__ACTION__RENEW && lease->ttl_version > 0 && lease->ttl_ms > 0;
	Client__Reply reply = CLIENT__REPLY__INIT;
	const char *text = NULL;
	int status = check_mode(replica, request, &text);

	if (status != LOCKD_OK || (is_once(request) && answers_once(replica, request, &status))) {
		client_reply_status(replica->node, connection, id, status, text);
		return false;
	}
	/* An acquire that is admitted after this withdrawal, or is still in the backlog, could follow it in the log. */
	if (lease->action == COMMAND__LEASE__ACTION__RELEASE && lease->nonce.len > 0)
		recent_leases_note_withdrawal(replica, lease->nonce.data);
	if (lease->action == COMMAND__LEASE__ACTION__ACQUIRE &&
	    (recent_leases_was_withdrawn(replica, lease->nonce.data) || is_late_acquire(replica, lease))) {
		client_reply_status(replica->node, connection, id, LOCKD_CANCELLED, NULL);
		return false;
	}
	if (!claims && !sets_ttl)
		return true;
	reply.status = LOCKD_BUSY;
	reply.ttl_ms = is_declared(replica, lease->ttl_ms) ? 0 : lease->ttl_ms;
	if (reply.ttl_ms > 0) {
		client_reply(replica->node, connection, id, &reply);
		return false;
	}
	if (claims)
		lease_expect_claim(replica, state_find_lease(replica->state, lease));
	if (sets_ttl)
		lease_expect_ttl(replica, state_find_lease(replica->state, lease));
	return true;
}

bool named_lease_restarts_timer(struct replica *replica, const Client__Request *request, struct asker *asker) {
	const Command__Lease *lease = request->lease;
	bool is_conditional = is_once(request) && request->lease_version > 0;
	state_session_id session = state_find_lease(replica->state, lease);

	asker->once = is_once(request);
	asker->releases = lease->action == COMMAND__LEASE__ACTION__RELEASE;
	if (is_once(request) && lease->action == COMMAND__LEASE__ACTION__ACQUIRE)
		recent_leases_note_admitted(replica, request);
	if (session > 0 && lease_expect_command(replica, session))
		asker->changes = session;
	if (session > 0 && (is_plain_renewal(lease) || is_conditional) && lease_expect_renewal(replica, session))
		asker->renews = session;
	if (lease->action == COMMAND__LEASE__ACTION__RELEASE || lease->action == COMMAND__LEASE__ACTION__DECLARE)
		return false;
	asker->promises_nothing = lease->deferred || lease->action == COMMAND__LEASE__ACTION__ABANDON;
	asker->may_claim = !asker->promises_nothing && !asker->once && lease->action == COMMAND__LEASE__ACTION__ACQUIRE;
	if (is_plain_renewal(lease) && session > 0 && access_owns(replica, asker->connection, session))
		lease_hear_renewal(replica, session);
	return true;
}

void named_lease_retry(struct replica *replica, const struct asker *asker) {
	client_reply_status(replica->node, asker->connection, asker->id, LOCKD_MOVED, NULL);
}

void named_lease_reply(struct replica *replica, const struct asker *asker, state_session_id id, raft_usec arrived) {
	Client__Reply reply = CLIENT__REPLY__INIT;
	struct state_session session;
	struct state_grant grant;

	if (!state_get_session(replica->state, id, &session)) {
		named_lease_retry(replica, asker);
		return;
	}
	if (!session.renewable) {
		client_reply_status(replica->node, asker->connection, asker->id, LOCKD_RECALLED, NULL);
		return;
	}
	reply.revision = replica_revision(replica);
	if (!asker->promises_nothing && !session.unclaimed &&
	    state_next_held(replica->state, id, 1, (struct state_text){0}, &grant)) {
		lease_assert_promise(replica, id, arrived, true);
		reply.ttl_ms = session.ttl_ms;
		reply.ttl_version = session.ttl_version;
		if (session.ttl_version > 0)
			reply.value = read_text(grant.value);
		held_fill_one(replica, id, &reply);
	}
	client_reply(replica->node, asker->connection, asker->id, &reply);
}

/* A waiter relies on no lease, so this reply need not wait until its renewal is in the log. */
void named_lease_reply_queued(struct replica *replica, const struct asker *asker, const struct state_outcome *outcome,
			      uint32_t ttl_ms) {
	Client__Reply reply = CLIENT__REPLY__INIT;

	seat_wait(replica, asker, outcome, LOCKD_MOVED);
	reply.status = LOCKD_QUEUED;
	reply.ttl_ms = ttl_ms;
	/* A try-lock waits only for the recall of a cached lock. */
	reply.parking = outcome->wait_ms == STATE_WAIT_FOREVER;
	client_reply(replica->node, asker->connection, asker->id, &reply);
}

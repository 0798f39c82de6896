/* SPDX-License-Identifier: Apache-2.0 */
/* Session handover. A client can reserve its locks for a successor (`struct heir`), such as its own next version or a
 * process that is started after a crash. The successor can take over only after the lease has expired or the client has
 * detached. It opens a new session, so late requests from the previous client find their session ended. */
#include "handover_index.h"
#include "lockd/state/alloc/memory.h"
#include "lockd/state/machine.h"

#include <lockd/status.h>
#include <sha2.h>

enum { LINGER_QUARTERS = 4 };

static_assert((int)HEIR_DIGEST_BYTES == SHA256_DIGEST_LENGTH, "a digest is one of SHA-256");

struct heir *heir_new(struct state_text digest, uint32_t linger_ms) {
	struct heir *successor = memory_new(sizeof(*successor));

	assert(digest.n == sizeof(successor->digest));
	successor->linger_ms = linger_ms;
	memcpy(successor->digest, digest.bytes, digest.n);
	return successor;
}

void heir_entrust(struct state *state, struct session *session, uint64_t sequence, uint64_t digest,
		  const Command__Entrust *entrust) {
	if (!entrust->confirm || handover_is_provisional(session)) {
		handover_index_remove(state, session);
		row_change(state, &session->row);
		free(session->heir);
		session->heir = entrust->digest.len > 0 ? heir_new(text_of(entrust->digest), entrust->linger_ms) : NULL;
		handover_index_add(state, session);
	}
	outcome_answer_result(state, result_add(state, session, sequence, digest, LOCKD_OK, 0, 0));
}

/* A grant that is revoked or past its max-hold is not reserved for a successor: it ends once its session is detached. */
void handover_review(struct state *state, struct grant *grant) {
	struct state_terms terms = grant_terms(grant);

	if (state->version >= STATE_MACHINE_VERSION_CLOCK && grant->holder->detached && (terms.seized || terms.overdue))
		lock_let_go(state, grant, state->ending == STATE_LOST ? terms.delay_ms : 0);
}

/* Called when the session has become detached. */
void handover_reserve(struct state *state, struct session *session) {
	struct grant *grant, *next;

	timer_stop(state, &session->timer);
	timer_update(state, &session->row);
	RB_FOREACH_SAFE (grant, grant_tree, &session->held, next) {
		max_hold_start(state, grant);
		handover_review(state, grant);
	}
}

static bool handover_secret_matches(const struct heir *successor, struct state_text secret) {
	uint8_t digest[SHA256_DIGEST_LENGTH];
	SHA2_CTX context;

	SHA256Init(&context);
	SHA256Update(&context, secret.bytes, secret.n);
	SHA256Final(digest, &context);
	return successor && memcmp(digest, successor->digest, sizeof(digest)) == 0;
}

static int handover_status(const struct session *from, struct state_text secret) {
	if (!from)
		return LOCKD_SESSION_EXPIRED;
	if (!handover_secret_matches(from->heir, secret))
		return LOCKD_NOT_HOLDER;
	return from->detached ? LOCKD_OK : LOCKD_HELD;
}

/* The grants keep their sequence numbers, so the successor's own requests start after them. */
static void handover_take_over(struct state *state, struct session *from, struct session *successor) {
	struct grant *grant;

	outcome_session(state, STATE_OPENED, successor);
	row_change(state, &successor->row);
	while ((grant = RB_MIN(grant_tree, &from->held))) {
		uint32_t hold_ms = grant_terms(grant).hold_ms;

		successor->floor = grant->sequence + 1;
		lock_touch(state, grant_lock(grant));
		row_change(state, &grant->row);
		grant_record_note(state, STATE_RELEASED, STATE_CAUSE_HANDOVER, grant_lock(grant), grant->token,
				  from->id);
		grant_move(state, grant, successor);
		grant_record_note(state, STATE_GRANTED, STATE_CAUSE_HANDOVER, grant_lock(grant), grant->token,
				  successor->id);
		if (hold_ms > 0) {
			/* A client must not evade the max-hold of an access rule by handing over to itself. */
			if (rule_hold_ms(state, successor, lock_name(grant_lock(grant))) == 0)
				timer_extend(state, &grant->row, hold_ms);
			outcome_grant(state, STATE_BOUNDED, grant, hold_ms);
		}
	}
	session_end_now(state, from);
}

/* Besides the secret, the successor needs the permission and the quota for all locks of the session. */
static int handover_may_hold(struct state *state, const struct session *from, struct state_text principal) {
	const struct principal *known = principal_find(state, principal);
	uint32_t locks_max = rule_limits(state, principal).locks;
	struct grant *grant;

	RB_FOREACH (grant, grant_tree, (struct grant_tree *)&from->held)
		if (!state_may(state, principal, STATE_MAY_LOCK, lock_name(grant_lock(grant))))
			return LOCKD_DENIED;
	if (locks_max == 0 || known == from->principal || (known ? known->n_names : 0) + from->n_held <= locks_max)
		return LOCKD_OK;
	return QUOTA_LIMIT("locks", &state->outcomes.limit);
}

/* The reply may be lost, so the locks stay reserved until the client confirms that it has them. */
static void handover_make_provisional(struct state *state, const struct session *from, struct session *successor,
				      state_session_id predecessor) {
	row_change(state, &successor->row);
	successor->heir = heir_new((struct state_text){from->heir->digest, HEIR_DIGEST_BYTES}, from->heir->linger_ms);
	successor->heir->predecessor = predecessor;
	successor->heir->client_hash = handover_client_hash(from);
	handover_index_add(state, successor);
}

void heir_inherit(struct state *state, struct state_text principal, const Command__Inherit *inherit) {
	struct session *successor = session_find_nonce(state, inherit->open->nonce.data);
	bool scoped = inherit->scope != COMMAND__INHERIT__SCOPE__EXACT &&
		      state->version >= STATE_MACHINE_VERSION_PROVISIONAL_HANDOVER;
	struct session *from = scoped ? handover_index_find(state, inherit) : session_find(state, inherit->from);
	int status = successor ? LOCKD_OK : handover_status(from, text_of(inherit->secret));

	if (scoped && status == LOCKD_SESSION_EXPIRED)
		status = LOCKD_NOT_FOUND;
	/* A grant that the recovery lost may have given these locks to another holder. */
	if (status == LOCKD_OK && !successor && state->grants_suspended)
		status = LOCKD_HELD;
	if (status == LOCKD_OK && !successor && state_is_ruled(state))
		status = handover_may_hold(state, from, principal);
	if (status == LOCKD_OK && !successor) {
		successor = session_open_new(state, principal, inherit->open);
		if (successor && scoped)
			handover_make_provisional(state, from, successor, inherit->from);
		if (successor)
			handover_take_over(state, from, successor);
		else
			status = GROUP_LIMIT(state, "sessions");
	}
	outcome_answer_heir(state, successor, status);
}

void heir_linger(struct state *state, const Command__Linger *linger) {
	state->ending = STATE_LOST;
	for (size_t i = 0; i < linger->n_opened && i < linger->n_quarters; i++) {
		struct session *session = session_find(state, linger->opened[i]);
		uint32_t quarters = linger->quarters[i];

		if (!session || !session->detached || quarters <= session->late_quarters)
			continue;
		if (quarters >= LINGER_QUARTERS) {
			expiry_note_session(state, session);
			session_end_now(state, session);
			continue;
		}
		row_change(state, &session->row);
		session->late_quarters = quarters;
	}
}

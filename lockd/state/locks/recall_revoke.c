/* SPDX-License-Identifier: Apache-2.0 */
/* Admin operations, such as recall and revocation. An operation identifies the grant by its fencing token, so a retry
 * never affects a later holder. */
#include "lockd/state/machine.h"

#include <lockd/status.h>

static void order_recall(struct state *state, struct grant *grant, bool seize) {
	struct share *share = lock_bind(state, grant);

	seize = seize && !share->terms.seized;
	if (seize || !share->terms.recalled) {
		row_change(state, &share->grant.row);
		share->terms.recalled = true;
		share->terms.seized |= seize;
		history_note(state, STATE_RECALLED, share->lock, &share->grant);
	}
	if (seize)
		session_seize(state, share->grant.holder, 1);
	outcome_grant(state, STATE_WANTED, &share->grant, 0);
	/* A detached holder may have crashed, so its lock-delay applies. */
	state->ending = STATE_LOST;
	handover_review(state, &share->grant);
}

/* A multi-lock request that is still waiting fails if one of its grants is revoked. */
static void order_break(struct state *state, struct grant *grant) {
	struct seat *seat = seat_find(grant->holder, grant->sequence);

	state->ending = STATE_BROKEN;
	if (seat)
		take_fail(state, seat, LOCKD_CANCELLED);
	else
		lock_let_go(state, grant, 0);
}

static void order_one(struct state *state, const Command__Order *order, struct grant *grant) {
	if (order->kind == COMMAND__ORDER__KIND__BREAK)
		order_break(state, grant);
	else
		order_recall(state, grant, order->kind == COMMAND__ORDER__KIND__SEIZE);
}

/* Several sessions that share a lock have one token. */
static int order_grants(struct state *state, const Command__Order *order) {
	const struct lock *lock = lock_find(state, text_of(order->name));
	struct grant *grant = lock ? lock_next_grant(lock, 0, 0) : NULL;
	int status = LOCKD_NOT_HOLDER;

	while (grant) {
		state_session_id session = grant->holder->id;
		uint64_t sequence = grant->sequence;

		if (grant->token == order->token) {
			order_one(state, order, grant);
			status = LOCKD_OK;
		}
		grant = lock_next_grant(lock, session, sequence);
	}
	return status;
}

static int order_find_target(struct lock *lock, struct state_text value, struct seat **ret_target) {
	struct seat *waiter, *target = NULL;

	RB_FOREACH (waiter, seat_queue, &lock->queue) {
		if (text_compare(value_text(waiter->value), value) != 0)
			continue;
		if (target)
			return LOCKD_MISMATCH;
		target = waiter;
	}
	if (!target)
		return LOCKD_NOT_FOUND;
	if (!seat_may_be_preferred(target))
		return LOCKD_INVALID;
	*ret_target = target;
	return LOCKD_OK;
}

/* See docs/adr/0059-switchover.md. The lock has an exclusive holder or none, so the order of the queue does not affect
 * whether its first waiter fits, and no waiter needs to be served here. */
static int order_switchover(struct state *state, const Command__Order *order) {
	struct lock *lock = lock_find(state, text_of(order->name));
	struct grant *grant = lock ? lock_leader(lock) : NULL;
	struct seat *target = NULL;
	int status;

	if (!lock)
		return LOCKD_NOT_FOUND;
	if (grant) {
		struct state_terms options = grant_terms(grant);

		if (options.of > 0)
			return LOCKD_INVALID;
		if (!options.recalled && text_compare(value_text(grant->value), text_of(order->value)) == 0)
			return LOCKD_OK;
		if (grant->token != order->token)
			return LOCKD_NOT_HOLDER;
	}
	status = order_find_target(lock, text_of(order->value), &target);
	if (status != LOCKD_OK)
		return status;
	seat_prefer(state, target);
	if (grant)
		order_recall(state, grant, false);
	return LOCKD_OK;
}

static int order_wake(struct state *state, const Command__Order *order) {
	struct lock *lock = lock_find(state, text_of(order->name));

	if (!lock || !lock->crowded || !lock->crowd.rest)
		return LOCKD_NOT_FOUND;
	rest_end(state, lock);
	return LOCKD_OK;
}

static int order_session(struct state *state, const Command__Order *order) {
	struct session *session = session_find(state, order->session);
	bool immediate = order->kind == COMMAND__ORDER__KIND__END;
	int status = session ? LOCKD_OK : LOCKD_SESSION_EXPIRED;

	if (session)
		termination_end_session(state, session, immediate);
	termination_record(state, order->session, immediate);
	return status;
}

void order_run(struct state *state, const Command__Order *order) {
	int status;

	switch (order->kind) {
	case COMMAND__ORDER__KIND__SWITCHOVER: status = order_switchover(state, order); break;
	case COMMAND__ORDER__KIND__WAKE: status = order_wake(state, order); break;
	case COMMAND__ORDER__KIND__EVICT:
	case COMMAND__ORDER__KIND__END: status = order_session(state, order); break;
	default: status = order_grants(state, order);
	}
	outcome_answer(state, order->session, 0, status, state->revision);
}

/* The max-hold of an access rule blocks renewal. The max-hold of a request only recalls the lock. */
void order_overdue(struct state *state, const Command__Overdue *overdue) {
	struct session *session = session_find(state, overdue->opened);
	struct grant *grant = session ? grant_find(session, overdue->sequence) : NULL;

	expiry_note_max_hold(state, grant);
	while (grant) {
		struct share *share = lock_bind(state, grant);

		grant = grant_next(&share->grant);
		row_change(state, &share->grant.row);
		share->terms.overdue = state->version >= STATE_MACHINE_VERSION_CLOCK;
		timer_stop(state, &share->timer);
		order_recall(state, &share->grant, rule_hold_ms(state, session, lock_name(share->lock)) > 0);
	}
}

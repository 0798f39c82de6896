/* SPDX-License-Identifier: Apache-2.0 */
#include "authorize.h"

#include "lockd/state/machine.h"

#include "api/admin_operation.h"

#include <lockd/status.h>

static bool authorize_makes_session(const struct state *state, const Command__Open *open) {
	if (!open->guest)
		return !session_find_nonce(state, open->nonce.data);
	return open->guest->wish == COMMAND__GUEST__WISH__HAVE && !guest_find(state, open->nonce.data, open->guest);
}

/* A session counts once, however many sub-sessions its groups and slot moves require. */
static bool authorize_at_limit(const struct state *state, const struct principal *principal, const Command__Open *open,
			       uint32_t limit) {
	if (state->version < STATE_MACHINE_VERSION_SYNC)
		return principal->n_sessions >= limit;
	if (open->guest || open->parent > 0)
		return principal->n_subsessions / LIMIT_SUBSESSIONS_PER_SESSION >= limit;
	return principal->n_sessions - principal->n_subsessions >= limit;
}

/* A principal with no lock permission on any name cannot open a session. A retry that finds its session is allowed. */
static int authorize_open(const struct state *state, struct state_text principal, const Command__Open *open,
			  const char **ret_limit) {
	const struct principal *known = principal_find(state, principal);
	struct state_rule limits;

	if (open->nonce.len == LIMIT_NONCE_BYTES && !authorize_makes_session(state, open))
		return LOCKD_OK;
	if (!rule_gives_anywhere(state, principal, STATE_MAY_LOCK))
		return LOCKD_DENIED;
	limits = rule_limits(state, principal);
	if (limits.sessions > 0 && known && authorize_at_limit(state, known, open, limits.sessions))
		return QUOTA_LIMIT("sessions", ret_limit);
	return LOCKD_OK;
}

/* Returns true if a request for `permits` of `of` would have to wait for the lock. */
static bool authorize_waits(const struct state *state, struct state_text name, uint32_t permits, uint32_t of) {
	const struct lock *lock = lock_find(state, name);

	return lock && (lock->n_waiting > 0 || !lock_fits(lock, permits, of));
}

/* Checks the principal's limits for a request for `n` names. `waits` is true if the request would be queued. */
static int authorize_limits(const struct state *state, struct state_text principal, size_t n, bool waits,
			    const char **ret_limit) {
	const struct principal *known = principal_find(state, principal);
	struct state_rule limits = rule_limits(state, principal);

	if (limits.locks > 0 && (known ? known->n_names : 0) + n > limits.locks)
		return QUOTA_LIMIT("locks", ret_limit);
	if (waits && limits.waiters > 0 && known && known->n_waiting >= limits.waiters)
		return QUOTA_LIMIT("waiters", ret_limit);
	return LOCKD_OK;
}

static int authorize_acquire(const struct state *state, struct state_text principal, const Command__Acquire *acquire,
			     const char **ret_limit) {
	struct state_text name = text_of(acquire->name);

	if (!state_may(state, principal, STATE_MAY_LOCK, name))
		return LOCKD_DENIED;
	return authorize_limits(state, principal, 1, acquire->wait_ms > 0 && authorize_waits(state, name, 0, 0),
				ret_limit);
}

/* The whole request is denied if any of its names is denied. */
static int authorize_take(const struct state *state, struct state_text principal, const Command__Take *take,
			  const char **ret_limit) {
	bool waits = false;

	for (size_t i = 0; i < take->n_parts; i++) {
		const Command__Part *part = take->parts[i];

		if (!state_may(state, principal, STATE_MAY_LOCK, text_of(part->name)))
			return LOCKD_DENIED;
		waits = waits || authorize_waits(state, text_of(part->name), part->of > 1 ? part->permits : 0,
						 part->of > 1 ? part->of : 0);
	}
	return authorize_limits(state, principal, take->n_parts, take->wait_ms > 0 && waits, ret_limit);
}

/* The owner can renew and release a lease even after losing its permission, as with a session. */
static int authorize_lease(const struct state *state, struct state_text principal, const Command__Lease *lease,
			   const char **ret_limit) {
	const struct session *session = lease->name.len > 0 ? named_lease_find(state, lease) : NULL;
	const struct principal *known = principal_find(state, principal);
	struct state_text name = text_of(lease->name);
	uint32_t sessions_max;

	if (session && (session->principal != state->anybody || principal.n == 0))
		return session->principal == known ? LOCKD_OK : LOCKD_DENIED;
	if (!state_may(state, principal, STATE_MAY_LOCK, name))
		return LOCKD_DENIED;
	if (session || lease->action != COMMAND__LEASE__ACTION__ACQUIRE)
		return LOCKD_OK;
	sessions_max = rule_limits(state, principal).sessions;
	if (sessions_max > 0 && known && known->n_sessions - known->n_subsessions >= sessions_max)
		return QUOTA_LIMIT("sessions, of which each lease needs one", ret_limit);
	return authorize_limits(
		state, principal, 1,
		lease->wait && authorize_waits(state, name, lease->permits, lease->of > 1 ? lease->of : 0), ret_limit);
}

/* A session can hold any name, so an operation on another principal's session requires global admin permission. */
static int authorize_admin_operation(const struct state *state, struct state_text principal,
				     const Command__Order *order) {
	const struct session *session;

	if (!admin_operation_ends_session(order->kind))
		return state_may(state, principal, STATE_MAY_BREAK, text_of(order->name)) ? LOCKD_OK : LOCKD_DENIED;
	session = principal.n > 0 ? session_find(state, order->session) : NULL;
	if (session && text_compare(principal_name(session->principal), principal) == 0)
		return LOCKD_OK;
	return state_may_rule(state, principal, (struct state_text){0}) ? LOCKD_OK : LOCKD_DENIED;
}

static int authorize_set_rule(const struct state *state, struct state_text principal, const Command__SetRule *set) {
	struct state_text prefix = set->rule ? text_of(set->rule->prefix) : (struct state_text){0};

	return state_may_rule(state, principal, prefix) ? LOCKD_OK : LOCKD_DENIED;
}

static int authorize_as(const struct state *state, const Command__As *as, const char **ret_limit) {
	struct state_text principal = text_of(as->principal);

	switch (as->body_case) {
	case COMMAND__AS__BODY_OPEN: return authorize_open(state, principal, as->open, ret_limit);
	case COMMAND__AS__BODY_INHERIT:
		return as->inherit->open ? authorize_open(state, principal, as->inherit->open, ret_limit)
					 : LOCKD_INVALID;
	case COMMAND__AS__BODY_ORDER: return authorize_admin_operation(state, principal, as->order);
	case COMMAND__AS__BODY_LEASE: return authorize_lease(state, principal, as->lease, ret_limit);
	case COMMAND__AS__BODY_SET_RULE: return authorize_set_rule(state, principal, as->set_rule);
	default: return LOCKD_OK;
	}
}

int judge_command(const struct state *state, struct state_text principal, const Command__Command *command,
		  const char **ret_limit) {
	if (!state_is_ruled(state))
		return LOCKD_OK;
	switch (command->body_case) {
	case COMMAND__COMMAND__BODY_OPEN: return authorize_open(state, principal, command->open, ret_limit);
	case COMMAND__COMMAND__BODY_INHERIT:
		return command->inherit->open ? authorize_open(state, principal, command->inherit->open, ret_limit)
					      : LOCKD_INVALID;
	case COMMAND__COMMAND__BODY_ACQUIRE: return authorize_acquire(state, principal, command->acquire, ret_limit);
	case COMMAND__COMMAND__BODY_TAKE: return authorize_take(state, principal, command->take, ret_limit);
	case COMMAND__COMMAND__BODY_ORDER: return authorize_admin_operation(state, principal, command->order);
	case COMMAND__COMMAND__BODY_LEASE: return authorize_lease(state, principal, command->lease, ret_limit);
	case COMMAND__COMMAND__BODY_AS: return authorize_as(state, command->as, ret_limit);
	default: return LOCKD_OK;
	}
}

/* SPDX-License-Identifier: Apache-2.0 */
#include "lockd/state/sessions/expiry.h"

#include "lockd/state/alloc/memory.h"
#include "lockd/state/machine.h"

static struct state_expiry *expiry_append(struct state *state, struct grant *grant, uint32_t locks) {
	struct outcome_list *list = &state->outcomes;
	struct state_expiry *expiry = &MEMORY_APPEND(list->expiries, list->n_expiries, list->expiries_max);

	*expiry = (struct state_expiry){.revision = state->revision,
					.locks = locks,
					.token = grant->token,
					.has_value = value_text(grant->value).n > 0,
					.named_lease = session_is_named_lease(grant->holder)};
	(void)state_get_session(state, grant->holder->id, &expiry->session);
	expiry->session.principal = outcome_text(state, expiry->session.principal);
	expiry->session.owner = outcome_text(state, expiry->session.owner);
	expiry->session.host = outcome_text(state, expiry->session.host);
	expiry->session.label = outcome_text(state, expiry->session.label);
	for (size_t i = 0; i < locks && i < STATE_EXPIRY_NAMES_MAX; i++, grant = RB_NEXT(grant_tree, NULL, grant))
		expiry->names[i] = outcome_text(state, lock_name(grant_lock(grant)));
	return expiry;
}

void expiry_note_session(struct state *state, struct session *session) {
	if (session->n_held > 0)
		(void)expiry_append(state, RB_MIN(grant_tree, &session->held), session->n_held);
}

/* `first` is the first grant of the request, or NULL if it holds nothing. */
void expiry_note_max_hold(struct state *state, struct grant *first) {
	uint32_t locks = 0, max_hold_ms = UINT32_MAX;

	for (struct grant *grant = first; grant; grant = grant_next(grant), locks++)
		if (grant_terms(grant).hold_ms > 0 && grant_terms(grant).hold_ms < max_hold_ms)
			max_hold_ms = grant_terms(grant).hold_ms;
	if (max_hold_ms < UINT32_MAX && !grant_terms(first).overdue)
		expiry_append(state, first, locks)->max_hold_ms = max_hold_ms;
}

const struct state_expiry *state_get_expiries(const struct state *state, size_t *ret_n) {
	*ret_n = state->outcomes.n_expiries;
	return state->outcomes.expiries;
}

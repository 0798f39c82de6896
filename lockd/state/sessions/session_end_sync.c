/* SPDX-License-Identifier: Apache-2.0 */
#include "lockd/state/alloc/memory.h"
#include "lockd/state/machine.h"

static int session_compare_parent(const struct session *a, const struct session *b) {
	if (a->parent != b->parent)
		return a->parent < b->parent ? -1 : 1;
	return (a->id > b->id) - (a->id < b->id);
}

RB_GENERATE(session_parents, session, by_parent, session_compare_parent)

static struct session *subsession_next(const struct state *state, state_session_id parent, state_session_id after) {
	struct session key = {.parent = parent, .id = after + 1};
	struct session *found = RB_NFIND(session_parents, (struct session_parents *)&state->subsessions, &key);

	return found && found->parent == parent && found->id > after ? found : NULL;
}

void termination_block_renewal(struct state *state, struct session *session) {
	if (session->evicted)
		return;
	row_change(state, &session->row);
	session->evicted = true;
	timer_update(state, &session->row);
	outcome_session(state, STATE_BARRED, session);
}

/* Ends one session or sub-session, or blocks its renewal. A detached session has no lease left to wait for. */
void termination_end_session(struct state *state, struct session *session, bool immediate) {
	const bool is_new = !session->evicted;
	struct grant *grant;

	if (immediate || (session->detached && state->version >= STATE_MACHINE_VERSION_CLOCK)) {
		state->ending = immediate ? STATE_BROKEN : STATE_LOST;
		session->terminated = true;
		session_end_now(state, session);
		return;
	}
	termination_block_renewal(state, session);
	if (is_new)
		RB_FOREACH (grant, grant_tree, &session->held)
			history_note(state, STATE_RECALLED, grant_lock(grant), grant);
	if (state->version >= STATE_MACHINE_VERSION_CLOSED)
		session_cancel_waiters(state, session);
}

void termination_apply(struct state *state, const Record__Termination *termination) {
	struct session *session;
	state_session_id after = 0;

	if (termination->number > state->group.values.terminations) {
		group_change(state)->terminations = termination->number;
		outcome_note(state, STATE_TERMINATED);
	}
	while ((session = subsession_next(state, termination->session, after))) {
		after = session->id;
		termination_end_session(state, session, termination->immediate);
	}
}

/* Returns the ring element for this number. The element is unused while its row ID is 0. */
struct termination *termination_place(struct state *state, uint64_t number) {
	if (!state->terminations)
		state->terminations = memory_new(LIMIT_TERMINATIONS_KEPT * sizeof(*state->terminations));
	return &state->terminations[number % LIMIT_TERMINATIONS_KEPT];
}

/* The session itself may have ended already while sub-sessions remain, but its id must not be a future one. */
void termination_record(struct state *state, state_session_id session, bool immediate) {
	Record__Termination next = {
		.number = state->group.values.terminations + 1, .session = session, .immediate = immediate};
	struct termination *place;

	if (!state_is_sync_source(state) || session >= state->revision)
		return;
	place = termination_place(state, next.number);
	row_add_or_change(state, STATE_TERMINATION, &place->row);
	place->values = (struct state_termination){next.number, session, immediate};
	termination_apply(state, &next);
}

const struct state_termination *state_next_termination(const struct state *state, uint64_t after) {
	uint64_t last = state->group.values.terminations;
	const struct state_termination *next;

	if (after >= last || !state->terminations)
		return NULL;
	if (last - after > LIMIT_TERMINATIONS_KEPT)
		after = last - LIMIT_TERMINATIONS_KEPT;
	next = &state->terminations[(after + 1) % LIMIT_TERMINATIONS_KEPT].values;
	return next->number == after + 1 ? next : NULL;
}

bool state_is_affected_by(const struct state *state, const struct state_termination *termination) {
	const struct session *session = NULL;

	while ((session = subsession_next(state, termination->session, session ? session->id : 0)))
		if (termination->immediate || !session->evicted || session->detached)
			return true;
	return false;
}

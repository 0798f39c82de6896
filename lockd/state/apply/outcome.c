/* SPDX-License-Identifier: Apache-2.0 */
/* What an entry did, in the order in which it happened. Texts are copied: a lock that changed may be gone before the
 * entry ends. */
#include "lockd/state/machine.h"
#include "lockd/state/alloc/memory.h"

#include <lockd/status.h>

void outcome_reset(struct outcome_list *list) {
	list->n = 0;
	list->n_ended = 0;
	list->n_expiries = 0;
	chunk_reset(&list->texts);
}

void outcome_deinit(struct outcome_list *list) {
	chunk_deinit(&list->texts);
	free(list->outcomes);
	free(list->ended);
	free(list->expiries);
}

static struct state_outcome *outcome_append(struct state *state, enum state_outcome_kind kind) {
	struct outcome_list *list = &state->outcomes;
	struct state_outcome *outcome = &MEMORY_APPEND(list->outcomes, list->n, list->max);

	*outcome = (struct state_outcome){.kind = kind, .revision = state->revision, .limit = list->limit};
	return outcome;
}

void outcome_answer(struct state *state, state_session_id session, uint64_t sequence, int status,
		    state_revision revision) {
	struct state_outcome *outcome = outcome_append(state, STATE_ANSWERED);

	outcome->position = state->position;
	outcome->session = session;
	outcome->sequence = sequence;
	outcome->status = status;
	outcome->revision = revision;
}

static void outcome_result(struct state_outcome *outcome, const struct result *result) {
	outcome->session = result->session->id;
	outcome->sequence = result->sequence;
	outcome->status = result->status;
	outcome->token = result->token;
	outcome->revision = result->revision;
}

void outcome_answer_result(struct state *state, const struct result *result) {
	struct state_outcome *outcome = outcome_append(state, STATE_ANSWERED);

	outcome->position = state->position;
	outcome_result(outcome, result);
	if (result->status == LOCKD_QUEUED)
		outcome->wait_ms = seat_find(result->session, result->sequence)->wait_ms;
}

/* Also one that has its answer within the command of the request itself, which gives it at its end. */
void outcome_resolve(struct state *state, const struct result *result) {
	if (result == state->asked)
		return;
	outcome_result(outcome_append(state, STATE_RESOLVED), result);
}

/* The answer that was given last. */
void outcome_detail(struct state *state) {
	state->outcomes.outcomes[state->outcomes.n - 1].detailed = true;
}

void outcome_recall(struct state *state) {
	state->outcomes.outcomes[state->outcomes.n - 1].recalled = true;
}

/* Marks the answer to the current command, which other outcomes may have followed. */
void outcome_park(struct state *state) {
	struct state_outcome *outcome = &state->outcomes.outcomes[state->outcomes.n - 1];

	while (outcome->kind != STATE_ANSWERED)
		outcome--;
	outcome->parked = true;
}

/* The heir's requests begin behind those whose locks it has taken over: `token` says where. */
void outcome_answer_heir(struct state *state, const struct session *heir, int status) {
	struct state_outcome *outcome = outcome_append(state, STATE_ANSWERED);

	outcome->position = state->position;
	outcome->status = status;
	if (!heir)
		return;
	outcome->session = outcome->revision = heir->id;
	outcome->token = heir->floor;
}

void outcome_session(struct state *state, enum state_outcome_kind kind, const struct session *session) {
	struct state_outcome *outcome = outcome_append(state, kind);

	outcome->session = session->id;
	if (kind == STATE_MARKED)
		outcome->quarters = session->late_quarters;
	if (kind == STATE_DETACHED)
		outcome->wait_ms = session->heir->linger_ms;
}

void outcome_end(struct state *state, const struct grant *grant) {
	struct outcome_list *list = &state->outcomes;

	MEMORY_APPEND(list->ended, list->n_ended, list->ended_max) = grant->granted;
}

const state_revision *state_get_ended(const struct state *state, size_t *ret_n) {
	*ret_n = state->outcomes.n_ended;
	return state->outcomes.ended;
}

void outcome_seat(struct state *state, const struct seat *seat) {
	struct state_outcome *outcome = outcome_append(state, STATE_SEATED);

	outcome->session = seat->session->id;
	outcome->sequence = seat->sequence;
	outcome->wait_ms = seat->wait_ms;
}

void outcome_step(struct state *state, Command__Move__Step step, uint32_t move, uint32_t slot) {
	struct state_outcome *outcome = outcome_append(state, STATE_STEPPED);

	outcome->status = (int)step;
	outcome->index = move;
	outcome->slot = (uint16_t)slot;
}

void outcome_note(struct state *state, enum state_outcome_kind kind) {
	(void)outcome_append(state, kind);
}

void outcome_judge(struct state *state, uint64_t index, struct state_hash hash) {
	struct state_outcome *outcome = outcome_append(state, STATE_JUDGED);

	outcome->index = index;
	outcome->hash = hash;
}

struct state_text outcome_text(struct state *state, struct state_text text) {
	return (struct state_text){.bytes = chunk_copy(&state->outcomes.texts, text.bytes, text.n), .n = text.n};
}

void outcome_nonce(struct state *state, enum state_outcome_kind kind, struct state_text nonce) {
	struct state_outcome *outcome = outcome_append(state, kind);

	outcome->value = outcome_text(state, nonce);
}

void outcome_change(struct state *state, const struct lock *lock) {
	struct state_outcome *outcome = outcome_append(state, STATE_CHANGED);
	const struct grant *leader = lock_leader(lock);

	outcome->name = outcome_text(state, lock_name(lock));
	if (!leader)
		return;
	outcome->session = leader->holder->id;
	outcome->sequence = leader->sequence;
	outcome->token = leader->token;
	outcome->value = outcome_text(state, value_text(leader->value));
}

void outcome_grant(struct state *state, enum state_outcome_kind kind, const struct grant *grant, uint32_t ms) {
	struct state_outcome *outcome = outcome_append(state, kind);

	outcome->session = grant->holder->id;
	outcome->sequence = grant->sequence;
	outcome->token = grant->token;
	outcome->seized = grant_terms(grant).seized;
	outcome->name = outcome_text(state, lock_name(grant_lock(grant)));
	outcome->wait_ms = ms;
}

void outcome_lock(struct state *state, enum state_outcome_kind kind, const struct lock *lock, uint32_t ms) {
	struct state_outcome *outcome = outcome_append(state, kind);

	outcome->name = outcome_text(state, lock_name(lock));
	outcome->wait_ms = ms;
	if (kind == STATE_RESTS)
		outcome->sixteenths = (uint8_t)lock->crowd.rest->sixteenths;
}

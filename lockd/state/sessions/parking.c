/* SPDX-License-Identifier: Apache-2.0 */
/* Parked requests. A waiter can wait indefinitely, so it must not keep its session's sequence window from advancing.
 * The window's low-water mark (`floor`) may therefore pass a parked request. The request's result is kept, even after
 * it has become final, until the client acknowledges it. A duplicate of the request that arrives later is below the
 * low-water mark and therefore STALE. */
#include "lockd/state/machine.h"

#include <lockd/status.h>

/* The caller is responsible for row_change(). */
void parking_mark(struct state *state, struct result *result, bool parked) {
	uint32_t change = (uint32_t)parked - (uint32_t)result->parked;

	result->parked = parked;
	result->session->n_parked += change;
	state->n_parked += change;
}

/* The waiter limit applies to new requests only. A retry may belong to the session's oldest waiter. */
static bool parking_has_room(const struct state *state, const struct session *session, bool is_retry) {
	return (is_retry || session->n_waiting <= LIMIT_WAITERS_PER_SESSION) &&
	       session->n_parked < LIMIT_PARKED_PER_SESSION && state->n_parked < LIMIT_PARKED_MAX;
}

/* Parks the request that was just answered, if it waits. Without room it fails, so that it cannot block the window. */
void parking_park(struct state *state, struct session *session, uint64_t sequence, bool is_retry) {
	struct seat *waiter = seat_find(session, sequence);
	struct result *result;

	if (!waiter)
		return;
	result = result_find(session, sequence);
	if (!result->parked && !parking_has_room(state, session, is_retry)) {
		state->outcomes.limit = "the limit on waiters per session; use fewer, or more sessions";
		take_fail(state, waiter,
			  state->n_parked < LIMIT_PARKED_MAX ? LOCKD_LIMIT : GROUP_LIMIT(state, "waiters"));
		return;
	}
	row_change(state, &result->row);
	parking_mark(state, result, true);
	outcome_park(state);
}

/* Discards the final results that the client has received: all before `below`, and that of `sequence`. Inside the
 * window, the result itself prevents a second execution, so it stays until the floor passes it. */
void parking_acknowledge(struct state *state, struct session *session, uint64_t below, uint64_t sequence) {
	struct result *result = result_find(session, sequence);

	if (result && result->parked && result->status != LOCKD_QUEUED) {
		row_change(state, &result->row);
		parking_mark(state, result, false);
		if (sequence < session->floor)
			result_remove(state, result);
	}
	while ((result = RB_MIN(result_tree, &session->results)) && result->sequence < below &&
	       result->sequence < session->floor && result->status != LOCKD_QUEUED)
		result_remove(state, result);
}

/* Like session_raise_floor(), but passes parked results. It visits only results inside the window. */
void parking_raise_floor(struct state *state, struct session *session, uint64_t floor) {
	struct result key = {.sequence = session->floor}, *next;

	for (struct result *result = RB_NFIND(result_tree, &session->results, &key); result && result->sequence < floor;
	     result = next) {
		next = RB_NEXT(result_tree, &session->results, result);
		if (result->parked)
			continue;
		if (result->status == LOCKD_QUEUED)
			floor = result->sequence;
		else
			result_remove(state, result);
	}
	if (floor <= session->floor)
		return;
	row_change(state, &session->row);
	session->floor = floor;
}

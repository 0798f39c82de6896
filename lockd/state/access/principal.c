/* SPDX-License-Identifier: Apache-2.0 */
/* Principals, the owners of sessions. A principal exists while it has a session, and keeps the totals of its sessions
 * for limit checks. All anonymous clients share one principal. */
#include "lockd/state/alloc/memory.h"
#include "lockd/state/machine.h"

static int principal_compare(const struct principal *a, const struct principal *b) {
	return text_compare(principal_name(a), principal_name(b));
}

RB_GENERATE(principals, principal, by_name, principal_compare)

/* Returns NULL if the principal has no session. */
struct principal *principal_find(const struct state *state, struct state_text name) {
	struct principal *principal = RB_ROOT(&state->principals);
	int order;

	while (principal && (order = text_compare(name, principal_name(principal))) != 0)
		principal = order < 0 ? RB_LEFT(principal, by_name) : RB_RIGHT(principal, by_name);
	return principal;
}

struct principal *principal_have(struct state *state, struct state_text name) {
	struct principal *principal = principal_find(state, name);

	if (principal)
		return principal;
	principal = memory_new(sizeof(*principal) + name.n);
	principal->n = name.n;
	if (name.n > 0)
		memcpy(principal->name, name.bytes, name.n);
	RB_INSERT(principals, &state->principals, principal);
	return principal;
}

/* Adds a live session to the principal's totals, including the grants and waiters that it already has. */
void principal_join(struct principal *principal, struct session *session) {
	struct seat *seat;

	principal->n_known++;
	principal->n_sessions++;
	principal->n_subsessions += session_is_subsession(session);
	principal->n_names += session->n_held;
	principal->n_waiting += session->n_waiting;
	RB_FOREACH (seat, seat_sequence, &session->seats)
		principal->n_names += claim_wants(seat->claim);
	session->principal = principal;
}

/* Called when an ended session is finally freed. */
void principal_part(struct state *state, struct session *session) {
	struct principal *principal = session->principal;

	if (--principal->n_known > 0 || principal == state->anybody)
		return;
	RB_REMOVE(principals, &state->principals, principal);
	free(principal);
}

void principal_claim(struct state *state, struct state_text name, const Command__Claim *claim) {
	struct session *session = session_find(state, claim->opened);
	struct seat *seat;

	if (!session || session->principal != state->anybody || name.n == 0 || session_is_named_lease(session))
		return;
	row_change(state, &session->row);
	state->anybody->n_known--;
	state->anybody->n_sessions--;
	state->anybody->n_subsessions -= session_is_subsession(session);
	state->anybody->n_names -= session->n_held;
	state->anybody->n_waiting -= session->n_waiting;
	RB_FOREACH (seat, seat_sequence, &session->seats)
		state->anybody->n_names -= claim_wants(seat->claim);
	principal_join(principal_have(state, name), session);
}

void principals_deinit(struct state *state) {
	struct principal *principal;

	while ((principal = RB_ROOT(&state->principals))) {
		RB_REMOVE(principals, &state->principals, principal);
		free(principal);
	}
}

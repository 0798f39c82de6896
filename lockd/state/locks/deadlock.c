/* SPDX-License-Identifier: Apache-2.0 */
/* Deadlock detection: a breadth-first search of the wait-for graph between sessions. Threads that share a session can
 * cause false positives, so only requests that opt in (Take.decline_circle) are rejected. */
#include "lockd/state/machine.h"

#include "api/limits.h"

/* The sessions reached so far, without duplicates. The search ignores further sessions once the array is full. */
struct search {
	uint32_t visit;
	size_t n;
	struct session *sessions[LIMIT_CIRCLE_SESSIONS];
};

static void search_add(struct search *search, struct session *session) {
	if (session->visit == search->visit || search->n == LIMIT_CIRCLE_SESSIONS)
		return;
	session->visit = search->visit;
	search->sessions[search->n++] = session;
}

static void search_add_holders(struct search *search, const struct lock *lock) {
	struct share *share;

	if (!lock->crowded) {
		search_add(search, lock->sole.holder);
		return;
	}
	RB_FOREACH (share, share_tree, (struct share_tree *)&lock->crowd.shares) {
		if (search->n == LIMIT_CIRCLE_SESSIONS)
			return;
		search_add(search, share->grant.holder);
	}
}

/* Returns true if `session` would close a wait-for cycle by waiting for `lock`. */
bool circle_closes(struct state *state, const struct lock *lock, const struct session *session) {
	struct search search = {.visit = ++state->visits};
	struct seat *waiter;

	search_add_holders(&search, lock);
	for (size_t i = 0; i < search.n; i++) {
		if (search.sessions[i] == session)
			return true;
		RB_FOREACH (waiter, seat_sequence, &search.sessions[i]->seats)
			search_add_holders(&search, waiter->lock);
	}
	return false;
}

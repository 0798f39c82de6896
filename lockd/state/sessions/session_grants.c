/* SPDX-License-Identifier: Apache-2.0 */
/* The grants of a session, in request order. The grants of a multi-lock request share a sequence number and differ by
 * name. */
#include "lockd/state/machine.h"

#include <assert.h>

struct lock *grant_lock(const struct grant *grant) {
	if (row_kind(grant->row.id) == STATE_SHARE)
		return ((const struct share *)grant)->lock;
	/* A plain exclusive grant is the first member of its lock. */
	return (struct lock *)grant;
}

static_assert(offsetof(struct lock, sole) == 0, "a lock begins with its only grant");
static_assert(offsetof(struct share, grant) == 0, "a share begins with its grant");

static int grant_compare(const struct grant *a, const struct grant *b) {
	if (a->sequence != b->sequence)
		return a->sequence < b->sequence ? -1 : 1;
	return text_compare(lock_name(grant_lock(a)), lock_name(grant_lock(b)));
}

RB_GENERATE(grant_tree, grant, by_sequence, grant_compare)

/* Returns the session's first grant with this sequence or a higher one. */
static struct grant *grant_find_from(const struct session *session, uint64_t sequence) {
	struct grant *grant = RB_ROOT(&session->held), *found = NULL;

	while (grant) {
		bool enough = grant->sequence >= sequence;
		if (enough)
			found = grant;
		grant = enough ? RB_LEFT(grant, by_sequence) : RB_RIGHT(grant, by_sequence);
	}
	return found;
}

/* Returns the first grant of the request with this sequence, or NULL if the request holds nothing. */
struct grant *grant_find(const struct session *session, uint64_t sequence) {
	struct grant *grant = grant_find_from(session, sequence);

	return grant && grant->sequence == sequence ? grant : NULL;
}

/* Returns the next grant of the same request, or NULL. */
struct grant *grant_next(struct grant *grant) {
	struct grant *next = RB_NEXT(grant_tree, NULL, grant);

	return next && next->sequence == grant->sequence ? next : NULL;
}

/* Adds the grant to the session. Returns false if the request already holds that lock. A new grant almost always has
 * the session's highest sequence, so it is appended without searching a tree that may have thousands of grants. */
bool grant_join(struct session *session, struct grant *grant) {
	struct grant *newest = session->newest;

	if (newest && newest->sequence < grant->sequence) {
		RB_SET(grant, newest, by_sequence);
		RB_RIGHT(newest, by_sequence) = grant;
		grant_tree_RB_INSERT_COLOR(&session->held, grant);
		session->newest = grant;
	} else if (RB_INSERT(grant_tree, &session->held, grant)) {
		return false;
	} else if (!newest || grant_compare(newest, grant) < 0) {
		session->newest = grant;
	}
	session->n_held++;
	session->principal->n_names++;
	session->has_held = true;
	return true;
}

void grant_part(struct session *session, struct grant *grant) {
	if (session->newest == grant)
		session->newest = RB_PREV(grant_tree, NULL, grant);
	RB_REMOVE(grant_tree, &session->held, grant);
	session->n_held--;
	session->principal->n_names--;
}

struct state_terms grant_terms(const struct grant *grant) {
	if (row_kind(grant->row.id) != STATE_SHARE)
		return (struct state_terms){0};
	return ((const struct share *)grant)->terms;
}

void grant_describe(const struct grant *grant, struct state_grant *ret) {
	const struct lock *lock = grant_lock(grant);

	*ret = (struct state_grant){
		.name = lock_name(lock),
		.value = value_text(grant->value),
		.session = grant->holder->id,
		.sequence = grant->sequence,
		.token = grant->token,
		.granted = grant->granted,
		.terms = grant_terms(grant),
	};
	if (ret->terms.keep && lock->n_waiting > 0)
		ret->terms.recalled = true;
}

bool state_next_held(const struct state *state, state_session_id session, uint64_t sequence, struct state_text name,
		     struct state_grant *ret) {
	const struct session *holder = session_find(state, session);
	struct grant *grant = holder ? grant_find_from(holder, sequence) : NULL;

	while (grant && grant->sequence == sequence && text_compare(lock_name(grant_lock(grant)), name) <= 0)
		grant = RB_NEXT(grant_tree, NULL, grant);
	if (!grant)
		return false;
	grant_describe(grant, ret);
	return true;
}

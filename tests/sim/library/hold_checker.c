/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/sim/library/hold_checker.h"

#include "tests/sim/library/checker.h"
#include "tests/sim/library/library.h"
#include "tests/sim/sim.h"

#include <inttypes.h>

/* The library remembers the grants of its last 1,024 requests. A session makes far fewer in this number of steps. */
enum { RECENT_STEPS = 100 };

static struct sim *sim_of(const struct program_session *session) {
	return session->program->library->sim;
}

static uint32_t first_lock(const struct claim *claim) {
	return (uint32_t)__builtin_ctz(claim->locks);
}

/* Whether the claim's acquire had begun, and the program had not given the lock up, at some step from `step` on. */
static bool is_open_since(const struct claim *claim, uint32_t lock, uint64_t step) {
	return (claim->locks >> lock & 1) && (claim->last_steps[lock] == 0 || claim->last_steps[lock] > step);
}

/* ---- The cache -------------------------------------------------------------------------------------------------- */

void hold_checker_accepted(const struct claim *claim) {
	if (lockd_session_get_state(claim->session->handle) == LOCKD_EXPIRED)
		verdict_fail(VERDICT_SAFETY, "P3 acquire-after-lease",
			     "s%u may acquire locks %x after its lease has ended", claim->session->number,
			     claim->locks);
}

void hold_checker_granted(const struct claim *claim) {
	struct program_session *session = claim->session;
	uint32_t lock = first_lock(claim);

	if (!claim->cached)
		return;
	if (claim->begun == sim_of(session)->now) {
		sim_of(session)->totals.library_cache_hits++;
		hold_checker_accepted(claim);
	}
	/* A new grant starts after the range of the previous one. */
	if (session->taken[lock] && claim->tokens[lock] == session->taken[lock] + 1)
		verdict_fail(VERDICT_SAFETY, "P16 revoked-lock-cached", "s%u gets the revoked lock-%u from its cache",
			     session->number, lock);
}

void hold_checker_releasing(const struct claim *claim) {
	if (claim->cached && !claim->inherited && claim->of == 0 && lockd_hold_recall(claim->hold) == LOCKD_TAKEN)
		claim->session->taken[first_lock(claim)] = claim->tokens[first_lock(claim)];
}

/* ---- Failed acquires -------------------------------------------------------------------------------------------- */

/* The program does not know the token of a plain grant whose result is on its way, or of an unfinished downgrade. */
static bool may_have_token(const struct claim *claim, uint32_t lock, uint64_t token) {
	return claim->tokens[lock] == token || (claim->tokens[lock] == 0 && claim->plain) || claim->of == UINT32_MAX;
}

void hold_checker_refused(const struct claim *claim, enum lockd_status status, uint64_t token) {
	const struct program_session *session = claim->session;
	uint32_t lock = first_lock(claim);
	const struct claim *other;

	LIST_FOREACH (other, &session->claims, in_session) {
		if (other == claim || !is_open_since(other, lock, claim->first_step))
			continue;
		if (token && may_have_token(other, lock, token))
			return;
		if (!token && status == LOCKD_HELD && other->state == CLAIM_HELD && !other->lost &&
		    !(other->released >> lock & 1) && other->release_at < claim->begun && !checker_is_revoked(other) &&
		    checker_is_valid(session) && session->program->library->steps - other->first_step < RECENT_STEPS)
			verdict_fail(VERDICT_SAFETY, "P16 own-grant-omitted",
				     "s%u holds lock-%u, and HELD has no token", session->number, lock);
	}
	if (token)
		verdict_fail(VERDICT_SAFETY, "P16 token-of-no-grant",
			     "s%u does not hold lock-%u, but %s comes with token %" PRIx64, session->number, lock,
			     lockd_status_name(status), token);
}

/* ---- Releases by name ------------------------------------------------------------------------------------------- */

/* Only the release from a shared hold of several locks waits for the session's earlier releases and cancellations, and
 * only within one group. */
void hold_checker_released_by_name(const struct claim *claim, uint32_t lock) {
	const struct program_session *session = claim->session;
	const struct claim *other;

	if (claim->of != UINT32_MAX || claim->locks == 1U << lock || plan_groups(&sim_of(session)->plan) > 1)
		return;
	LIST_FOREACH (other, &session->claims, in_session)
		if (other != claim && is_open_since(other, lock, claim->last_steps[lock]))
			return;
	if (checker_model_grant(claim, lock))
		verdict_fail(VERDICT_SAFETY, "P16 released-yet-held",
			     "s%u has released lock-%u by name and still shares it", session->number, lock);
}

/* ---- Handover --------------------------------------------------------------------------------------------------- */

/* Counts the holds with the lock that the program had at its detach. A `grant` of NULL matches all. */
static size_t count_passed_on(const struct program_session *session, uint32_t lock, const struct model_grant *grant) {
	const struct claim *claim;
	size_t n = 0;

	LIST_FOREACH (claim, &session->claims, in_session)
		n += claim->passed_on && (claim_locks(claim) >> lock & 1) &&
		     (!grant || checker_is_grant_of(grant, claim, lock));
	return n;
}

static void check_reserved(const struct program_session *session, const struct model_session *detached, uint32_t lock) {
	const struct model_lock *model = &sim_of(session)->model.locks[lock];

	for (const struct model_grant *grant = model->grants; grant < model->grants + model->n_grants; grant++) {
		size_t n_alike = 0;

		for (size_t i = 0; i < model->n_grants; i++)
			n_alike += model->grants[i].session == detached && model->grants[i].token == grant->token;
		if (grant->session == detached && n_alike > count_passed_on(session, lock, grant))
			verdict_fail(VERDICT_SAFETY, "P16 reserved-yet-not-held",
				     "s%u detaches with lock-%u, which its program does not hold", session->number,
				     lock);
	}
}

void library_note_detach(struct sim *sim, const struct model_session *detached) {
	const struct program_session *session = sim->library ? LIST_FIRST(&sim->library->sessions) : NULL;

	while (session && session->client_hash != detached->client_hash)
		session = LIST_NEXT(session, link);
	/* After the end of its lease, a migrated session cannot send releases. */
	if (!session || !session->detaches ||
	    (detached->guest.is && (sim->now >= session->valid_until || session->ended_by_order)))
		return;
	sim->totals.library_detaches++;
	for (uint32_t lock = 0; lock < SIM_LOCKS_MAX; lock++)
		check_reserved(session, detached, lock);
}

void hold_checker_inherited(const struct program_session *predecessor, const struct program_session *successor) {
	for (uint32_t lock = 0; lock < SIM_LOCKS_MAX; lock++) {
		const struct claim *claim;
		size_t n = 0;

		LIST_FOREACH (claim, &successor->claims, in_session)
			n += claim->inherited && (claim->locks >> lock & 1);
		if (n > count_passed_on(predecessor, lock, NULL))
			verdict_fail(VERDICT_SAFETY, "P16 inherited-yet-not-held",
				     "s%u inherits lock-%u, which s%u did not hold", successor->number, lock,
				     predecessor->number);
	}
}

/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/sim/library/nowait_checker.h"

#include "tests/sim/library/checker.h"
#include "tests/sim/library/library.h"
#include "tests/sim/sim.h"

static struct library *library_of(const struct claim *claim) {
	return claim->session->program->library;
}

static uint32_t first_lock(const struct claim *claim) {
	return (uint32_t)__builtin_ctz(claim->locks);
}

void library_note_grant(struct sim *sim, uint32_t lock) {
	if (sim->library)
		sim->library->n_grants[lock]++;
}

/* A cached lock may stay, and the session may have other shared grants with the same token. */
void nowait_checker_released(struct claim *claim) {
	struct library *library = library_of(claim);

	library->sim->totals.nowait_releases++;
	if (claim->cached || claim->of == UINT32_MAX || claim->released)
		return;
	claim->nowait_number = ++library->n_nowait;
	claim->n_grants = library->n_grants[first_lock(claim)];
	claim->was_only_holder = claim->of == 0 && checker_model_grant(claim, first_lock(claim));
	LIST_INSERT_HEAD(&claim->session->nowait, claim, nowait);
}

static bool is_held(const struct claim *claim) {
	FOR_EACH_LOCK(lock, claim->locks)
	if (checker_model_grant(claim, lock))
		return true;
	return false;
}

void nowait_checker_answered(const struct program_session *session, uint64_t n_before, const char *call) {
	const struct claim *released;

	LIST_FOREACH (released, &session->nowait, nowait)
		if (released->nowait_number <= n_before && is_held(released))
			verdict_fail(VERDICT_SAFETY, "P19 release-overtaken",
				     "s%u: %s returns before the earlier release of locks %x is committed",
				     session->number, call, released->locks);
}

/* If the lock has not been granted since the release, only the released grant can have caused HELD. */
static void check_refusal(const struct claim *claim) {
	struct library *library = library_of(claim);
	const struct claim *released;

	LIST_FOREACH (released, &claim->session->nowait, nowait)
		if (released->nowait_number <= claim->n_nowait_before && released->was_only_holder &&
		    claim->locks == 1U << first_lock(released) && !checker_is_revoked(released) &&
		    released->n_grants == library->n_grants[first_lock(released)])
			verdict_fail(VERDICT_SAFETY, "P19 held-by-released-grant",
				     "s%u is refused lock-%u because of a grant that it has released",
				     claim->session->number, first_lock(claim));
}

void nowait_checker_acquired(const struct claim *claim, enum lockd_status status) {
	bool from_cluster = (status == LOCKD_OK && !claim->cached) || status == LOCKD_HELD ||
			    status == LOCKD_WAIT_EXPIRED || status == LOCKD_RESTING || status == LOCKD_DEADLOCK;

	if (from_cluster)
		nowait_checker_answered(claim->session, claim->n_nowait_before, "an acquire");
	if (status == LOCKD_HELD)
		check_refusal(claim);
}

void nowait_checker_read(const struct claim *claim) {
	struct program *program = claim->session->program;
	struct lockd_lock_list *list = NULL;
	enum lockd_status status;

	if (!claim->nowait_number)
		return;
	status = lockd_show(program->process.client, program->library->names[first_lock(claim)], NULL,
			    program_draw_timeout_ms(program), &list);
	checker_status(program, "read", status,
		       STATUS_NO_REPLY | STATUS(NOT_FOUND) |
			       checker_rule_statuses(program, STATE_MAY_SEE, claim->locks, claim->begun));
	program->library->sim->totals.nowait_reads += status == LOCKD_OK || status == LOCKD_NOT_FOUND;
	/* The end of the lease, or of the session's handle, ends the ordering. */
	if (list && list->n > 0 && list->locks[0].token == claim->tokens[first_lock(claim)] &&
	    checker_is_valid(claim->session))
		verdict_fail(VERDICT_SAFETY, "P19 read-before-release", "s%u reads its released grant of lock-%u",
			     claim->session->number, first_lock(claim));
	lockd_lock_list_free(list);
}

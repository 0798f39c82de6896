/* SPDX-License-Identifier: Apache-2.0 */
/* The ways in which a worker thread releases locks. */
#include "tests/sim/library/checker.h"
#include "tests/sim/library/hold_checker.h"
#include "tests/sim/library/nowait_checker.h"
#include "tests/sim/library/program.h"
#include "tests/sim/sim.h"
#include "tests/sim/util/memory.h"

#include <stdlib.h>

static struct program *program_of(const struct claim *claim) {
	return claim->session->program;
}

static struct library *library_of(const struct claim *claim) {
	return claim->session->program->library;
}

static uint32_t draw_lock(const struct claim *claim, uint32_t locks) {
	uint32_t drawn = 0, n = 0;

	FOR_EACH_LOCK(lock, locks)
	if (program_draw(program_of(claim), 1, ++n) == 1)
		drawn = lock;
	return drawn;
}

/* ---- All locks of a claim --------------------------------------------------------------------------------------- */

static void end_release(struct claim *claim, enum lockd_status status) {
	library_of(claim)->sim->totals.library_releases_timed_out += status == LOCKD_DEADLINE;
	checker_released(claim, claim_locks(claim), status);
	claim_set_state(claim, CLAIM_ENDED);
}

static void finish_release(void *user, enum lockd_status status, const struct lockd_grant *grant) {
	(void)grant;
	end_release(user, status);
}

static void on_released(void *user, enum lockd_status status, const struct lockd_grant *grant) {
	program_delay_callback(program_of(user));
	finish_release(user, status, grant);
}

static void release_plain(struct claim *claim, bool may_block) {
	uint32_t lock = draw_lock(claim, claim->locks);
	struct lockd_session *handle = claim->session->handle;
	const char *name = library_of(claim)->names[lock];
	enum lockd_status status;

	if (may_block && program_chance(program_of(claim), 60)) {
		end_release(claim, lockd_resign(handle, name, claim->tokens[lock],
						program_draw_timeout_ms(program_of(claim))));
		return;
	}
	status = lockd_release_async(handle, name, claim->tokens[lock], on_released, claim, NULL);
	if (status != LOCKD_OK)
		end_release(claim, status);
}

static void finish_nowait(void *user, enum lockd_status status, const struct lockd_grant *grant) {
	struct claim *claim = user;

	(void)grant;
	checker_session_status(claim->session, "release without waiting", status, 0);
	if (status == LOCKD_OK)
		nowait_checker_released(claim);
	claim_set_state(claim, CLAIM_ENDED);
}

static void release_nowait(struct claim *claim, bool may_block) {
	struct program *program = program_of(claim);

	checker_status(program, "set release mode", lockd_hold_set_release_mode(claim->hold, LOCKD_RELEASE_NOWAIT), 0);
	if (may_block && direct_release(claim, finish_nowait, finish_nowait))
		return;
	if (may_block && program_chance(program, 80))
		finish_nowait(claim, lockd_hold_release(claim->hold, 0, program_draw_timeout_ms(program)), NULL);
	else
		finish_nowait(claim, lockd_hold_release_async(claim->hold, 0), NULL);
}

void releases_release_all(struct claim *claim, bool may_block) {
	struct program *program = program_of(claim);
	uint32_t cooldown_ms = program_chance(program, 5) ? program_draw(program, 1, 500) : 0;
	uint32_t way = program_draw(program, may_block ? 0 : 6, 9);
	bool is_delayed = claim->in_callback;

	TRACE("p%u s%u releases locks %x", program->process.id, claim->session->number, claim->locks);
	hold_checker_releasing(claim);
	claim_set_state(claim, CLAIM_RELEASING);
	claim->session->n_delayed += is_delayed;
	if (claim->hold && program->library->sim->plan.nowait && program_chance(program, 75)) {
		release_nowait(claim, may_block);
	} else if (may_block && direct_release(claim, on_released, finish_release)) {
		TRACE("p%u has made a direct call", program->process.id);
	} else if (!claim->hold) {
		release_plain(claim, may_block);
	} else if (way < 6) {
		end_release(claim, lockd_hold_release(claim->hold, cooldown_ms, program_draw_timeout_ms(program)));
	} else if (way < 8) {
		checker_session_status(claim->session, "release", lockd_hold_release_async(claim->hold, cooldown_ms),
				       0);
		claim_set_state(claim, CLAIM_ENDED);
	} else {
		checker_status(program, "release",
			       lockd_hold_release_async_with(claim->hold, cooldown_ms, on_released, claim), 0);
	}
	claim->session->n_delayed -= is_delayed;
}

/* ---- One lock of a hold ----------------------------------------------------------------------------------------- */

struct release_by_name {
	struct claim *claim;
	uint32_t lock;
	bool is_last; /* of the calls with this token */
};

static void end_release_by_name(const struct release_by_name *release, enum lockd_status status) {
	checker_released(release->claim, 1U << release->lock, status);
	if (status == LOCKD_OK && release->is_last)
		hold_checker_released_by_name(release->claim, release->lock);
}

static void on_released_by_name(void *user, enum lockd_status status, const struct lockd_grant *grant) {
	(void)grant;
	end_release_by_name(user, status);
	free(user);
}

static bool has_lock(const struct claim *claim, const struct program_session *session, uint32_t lock) {
	return claim->session == session && claim->state == CLAIM_HELD && claim->hold &&
	       (claim_locks(claim) >> lock & 1);
}

/* Marks the lock as released in the next hold that has the token. */
static struct claim *take_next(struct program_session *session, uint32_t lock, uint64_t token) {
	struct library *library = session->program->library;
	struct claim *claim;

	TAILQ_FOREACH (claim, &library->live, live) {
		if (!has_lock(claim, session, lock) || claim->lost ||
		    (claim->tokens[lock] != token && lockd_hold_token(claim->hold, library->names[lock]) != token))
			continue;
		claim->released |= 1U << lock;
		claim->last_steps[lock] = ++library->steps;
		claim->valid_until = session->valid_until;
		library->sim->totals.library_mixed_releases++;
		if (claim->of == UINT32_MAX && claim->locks != 1U << lock) {
			session->ambiguous_release[lock] = library->steps;
			library->sim->totals.library_partial_releases++;
		}
		return claim;
	}
	return NULL;
}

/* The release can end a hold whose downgrade is unfinished, and its signal then says so. */
static bool poll_downgrades(const struct program_session *session, uint32_t lock, bool has_released) {
	struct claim *claim;
	bool found = false;

	TAILQ_FOREACH (claim, &session->program->library->live, live) {
		if (!has_lock(claim, session, lock) || !claim->downgrade_in_doubt)
			continue;
		found = true;
		claim->lost = claim->lost || (has_released && lockd_hold_signal(claim->hold) >= LOCKD_SIGNAL_LOST);
	}
	return found;
}

/* A call cannot say which of the shared holds with one token it means, so the program releases the lock in all of them.
 * The holds stay allocated, and releasing them later must not affect another grant. */
static void release_by_name(struct claim *claim, bool may_block) {
	struct program_session *session = claim->session;
	uint32_t lock = draw_lock(claim, claim_locks(claim));
	const char *name = library_of(claim)->names[lock];
	uint64_t token =
		program_chance(session->program, 50) ? claim->tokens[lock] : lockd_hold_token(claim->hold, name);
	bool blocks = may_block && !poll_downgrades(session, lock, false) && program_chance(session->program, 50);

	TRACE("p%u s%u releases %s by name", session->program->process.id, session->number, name);
	for (struct claim *next = take_next(session, lock, token); next;) {
		struct release_by_name release = {.claim = next, .lock = lock}, *copy;
		enum lockd_status status;

		next = take_next(session, lock, token);
		release.is_last = !next;
		if (blocks && release.is_last) {
			status = lockd_release(session->handle, name, token, program_draw_timeout_ms(session->program));
			end_release_by_name(&release, status);
			return;
		}
		copy = memory_copy(&release, sizeof release);
		status = lockd_release_async(session->handle, name, token, on_released_by_name, copy, NULL);
		if (status != LOCKD_OK)
			on_released_by_name(copy, status, NULL);
	}
	(void)poll_downgrades(session, lock, true);
}

/* A release by name could pick the hold that another thread is about to release. */
void releases_release(struct claim *claim, bool may_block) {
	uint32_t percent = claim->locks & (claim->locks - 1) ? 50 : 15;

	if (claim->hold && claim_locks(claim) && !claim->lost && claim->session->n_delayed == 0 &&
	    program_chance(program_of(claim), percent))
		release_by_name(claim, may_block);
	else
		releases_release_all(claim, may_block);
}

/* ---- Stale tokens ----------------------------------------------------------------------------------------------- */

/* Another shared hold with the token would be released, as documented. */
static bool is_stale(const struct claim *released, uint32_t lock) {
	const struct claim *claim;

	TAILQ_FOREACH (claim, &library_of(released)->live, live)
		if (has_lock(claim, released->session, lock) &&
		    lockd_hold_token(claim->hold, library_of(claim)->names[lock]) == released->tokens[lock])
			return false;
	return true;
}

void releases_repeat(const struct claim *released) {
	struct program_session *session = released->session;
	uint32_t lock = draw_lock(released, released->locks);

	if (released->state != CLAIM_ENDED || !session->handle || session->n_delayed > 0 || !is_stale(released, lock) ||
	    !program_chance(session->program, 15))
		return;
	checker_session_status(session, "repeated release",
			       lockd_release(session->handle, library_of(released)->names[lock], released->tokens[lock],
					     program_draw_timeout_ms(session->program)),
			       STATUS(DEADLINE) | STATUS(NOT_HOLDER));
}

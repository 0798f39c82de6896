/* SPDX-License-Identifier: Apache-2.0 */
/* PHASE_TRYING: the programs' calls have ended and the network is quiet, so a try-lock must get every lock that no program
 * holds, also if a library has cached it. */
#include "tests/sim/library/checker.h"
#include "tests/sim/library/program.h"
#include "tests/sim/sim.h"

#include <string.h>

/* A try-lock that fails sooner has not waited for the recall of a cached lock. */
enum { RECALL_US = LIMIT_KEEP_ANSWER_MS * 800 };

static bool is_cached(const struct library *library, uint32_t lock, const struct model_grant *grant) {
	const struct program_session *session;
	const struct claim *claim;

	LIST_FOREACH (session, &library->sessions, link)
		if (session->client_hash == grant->session->client_hash)
			break;
	if (!session || !checker_is_valid(session) || !grant->terms.keep || grant->terms.used)
		return false;
	TAILQ_FOREACH (claim, &library->live, live)
		if (claim->session == session && (claim_locks(claim) >> lock & 1))
			return false;
	return true;
}

/* PHASE_COMPARING has shown that the programs know all their other grants. */
static uint32_t find_available(const struct library *library, uint32_t *ret_cached) {
	uint32_t locks = 0;

	*ret_cached = 0;
	for (uint32_t lock = 0; lock < library->sim->plan.locks; lock++) {
		const struct model_lock *model = checker_model_lock(library->sim, lock);

		if (model->n_queue > 0 || model->rest_began ||
		    (model->n_grants > 0 && !is_cached(library, lock, &model->grants[0])))
			continue;
		locks |= 1U << lock;
		*ret_cached |= model->n_grants > 0 ? 1U << lock : 0;
	}
	return locks;
}

static enum lockd_status try_locks(struct program_session *session, uint32_t locks) {
	const char *names[SIM_LOCKS_MAX];
	struct lockd_with with = {.size = sizeof with, .names = names, .wait_ms = LOCKD_TRY};
	struct lockd_grant grant;
	struct lockd_hold *hold;

	FOR_EACH_LOCK(lock, locks)
	names[with.n_names++] = session->program->library->names[lock];
	if (with.n_names == 1 && program_chance(session->program, 50))
		return lockd_acquire(session->handle, names[0], NULL, LOCKD_TRY, LOCKD_FOREVER, &grant);
	return lockd_acquire_with(session->handle, &with, LOCKD_FOREVER, &hold);
}

/* Returns false if the try-lock has failed for a reason that passes, such as a slow recall. */
static bool try_some(struct program_session *session, uint32_t locks) {
	struct library *library = session->program->library;
	sim_usec begun = library->sim->now;
	uint64_t n_grants[SIM_LOCKS_MAX];
	enum lockd_status status;
	uint32_t cached;

	memcpy(n_grants, library->n_grants, sizeof n_grants);
	status = try_locks(session, locks);
	checker_session_status(session, "try-lock", status,
			       STATUS(HELD) | STATUS(RESTING) | STATUS(UNREACHABLE) | STATUS(CANCELLED) |
				       checker_rule_statuses(session->program, STATE_MAY_LOCK, locks, session->begun));
	if (status == LOCKD_HELD && library->sim->now - begun < RECALL_US &&
	    (find_available(library, &cached) & locks) == locks &&
	    !memcmp(n_grants, library->n_grants, sizeof n_grants))
		verdict_fail(VERDICT_SAFETY, "P16 refused-yet-free",
			     "nobody holds locks %x, but a try-lock returns HELD", locks);
	return status == LOCKD_OK || status == LOCKD_DENIED || status == LOCKD_LIMIT;
}

static bool have_programs_cached(const struct library *library) {
	for (size_t i = 1; i < library->n_programs; i++) {
		const struct program *program = library->programs[i];

		if (!program->exiting && !program->only_thread && (!program->has_cached || program->n_calling > 0))
			return false;
	}
	return true;
}

bool rival_try_all(struct program *program) {
	struct program_session *session = have_programs_cached(program->library) ? program_session_new(program) : NULL;
	uint32_t tried = 0, locks, cached;
	bool succeeded = session && program_session_open(session, LOCKD_FOREVER);

	while (succeeded && (locks = find_available(program->library, &cached) & ~tried)) {
		if (program_chance(program, 30))
			locks &= -locks;
		tried |= locks;
		program->library->sim->totals.library_rival_tries += (locks & cached) != 0;
		succeeded = try_some(session, locks);
	}
	if (session && session->handle)
		program_session_close(session, false, LOCKD_FOREVER);
	return succeeded;
}

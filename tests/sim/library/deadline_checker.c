/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/sim/library/deadline_checker.h"

#include "tests/sim/library/checker.h"
#include "tests/sim/sim.h"

static void check_deadline(const struct sim *sim, const struct claim *claim, uint32_t lock) {
	const struct model_grant *grant = checker_model_grant(claim, lock);

	if (!grant || grant->session->renewal_sent == 0)
		return;
	sim_usec end = grant->session->renewal_sent +
		       (sim_usec)grant->session->ttl_ms * 1000 * 1000000 / (1000000 + sim->plan.drift_ppm_real);

	if (claim->session->valid_until > end)
		verdict_fail(VERDICT_SAFETY, "P3 deadline-too-late",
			     "s%u relies on lock-%u until %.6f, but its last renewal lasts only until %.6f",
			     claim->session->number, lock, (double)claim->session->valid_until / 1e6,
			     (double)end / 1e6);
}

void deadline_checker_look(const struct sim *sim) {
	const struct claim *claim;

	if (!sim->library || sim->unchecked)
		return;
	TAILQ_FOREACH (claim, &sim->library->live, live) {
		/* A program that has been told of a revocation relies on none of that hold's locks. */
		if (claim->state != CLAIM_HELD || (claim->recalls & LOCKD_TAKEN) || !checker_is_valid(claim->session))
			continue;
		FOR_EACH_LOCK(lock, claim_locks(claim))
		check_deadline(sim, claim, lock);
	}
}

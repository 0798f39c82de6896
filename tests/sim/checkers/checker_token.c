/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/sim/checkers/checker_token.h"

#include "lockd/state/locks/token_floor.h"
#include "lockd/state/machine.h"
#include "tests/sim/sim.h"

#include <inttypes.h>
#include <sys/param.h>

/* The bound of P2 in GUARANTEES.md. */
enum { GRANTS_PER_US = 1, GRANTS_PER_CACHED_RANGE = 5 };

/* Half of the runs begin so late in their epoch that the next cluster can belong to the following one. */
static int64_t founded_us(const struct sim *sim) {
	int64_t left_us = 1 + (int64_t)(sim->seed * 7919 % (sim->seed % 2 ? TOKEN_EPOCH_US : 100));

	return (int64_t)(sim->epoch + 1) * TOKEN_EPOCH_US - left_us;
}

static int64_t now_us(const struct sim *sim) {
	return founded_us(sim) + (int64_t)(sim->checker_token.most_grants / GRANTS_PER_US);
}

uint64_t checker_token_first_floor(const struct sim *sim) {
	return sim->plan.token_floor ? token_floor_at(sim->epoch, founded_us(sim)) : 0;
}

uint64_t checker_token_next_floor(const struct sim *sim, uint32_t epoch) {
	return token_floor_at(epoch, now_us(sim));
}

/* A floor is not issued: the first token is at least one step above it. */
static void expect_floor(uint64_t floor, uint64_t last, const char *cluster) {
	if ((double)(floor + TOKEN_STEP) <= (double)last)
		verdict_fail(VERDICT_SAFETY, "P2 floor-too-low",
			     "a %s cluster starts at %" PRIx64 " after token %" PRIx64, cluster, floor, last);
}

void checker_token_issued(struct sim *sim, uint32_t slot, uint64_t token, uint32_t n) {
	struct checker_token *checker = &sim->checker_token;
	struct checker_token_slot *known = &checker->slots[slot];
	/* Doubles are coarsest just below 2^63, and the simulated epochs are small. */
	const uint64_t late = (uint64_t)INT64_MAX >> 52 << 52;

	known->stepped |= sim->plan.token_floor || sim->model.version >= STATE_MACHINE_VERSION_CLOSED;
	if (known->stepped && (token % 1024 != 0 || (double)(late + token) <= (double)(late + known->last)))
		verdict_fail(VERDICT_SAFETY, "P2 token-equal-as-double",
			     "slot %u issues token %" PRIx64 " after %" PRIx64 " under state machine version %u", slot,
			     token, known->last, sim->model.version);
	known->last = token + n - 1;
	known->grants += n > 1 ? GRANTS_PER_CACHED_RANGE : 1;
	checker->most_grants = MAX(checker->most_grants, known->grants);
	expect_floor(checker_token_next_floor(sim, (uint32_t)(now_us(sim) / TOKEN_EPOCH_US)), known->last, "new");
}

void checker_token_recovered(const struct sim *sim, const struct state *state, uint32_t slot) {
	expect_floor(state->counters[slot].last, sim->checker_token.slots[slot].last, "recovered");
}

/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/sim/reference_model/model_layout.h"

#include "tests/sim/sim.h"
#include "tests/sim/util/node_set.h"

#include <string.h>

/* The sets of nodes for which the present request names each role. */
struct request {
	uint32_t voters, spares, learners, absent;
};

static struct request read_request(const struct admin *admin) {
	struct request request = {0};

	for (uint32_t i = 0; i < admin->n_changes; i++) {
		uint32_t node = node_set_of(admin->changes[i].node);

		switch (admin->changes[i].kind) {
		case CLIENT__MEMBER_CHANGE__KIND__VOTER: request.voters |= node; break;
		case CLIENT__MEMBER_CHANGE__KIND__SPARE: request.spares |= node; break;
		case CLIENT__MEMBER_CHANGE__KIND__LEARNER: request.learners |= node; break;
		case CLIENT__MEMBER_CHANGE__KIND__ABSENT: request.absent |= node; break;
		default: break;
		}
	}
	return request;
}

static bool replaces_a_store(const struct raft_configuration *before, const struct raft_configuration *after) {
	for (const struct raft_member *member = after->members; member < after->members + after->n; member++) {
		const struct raft_member *was = configuration_find(before, member->node);

		if (was && memcmp(was->store.bytes, member->store.bytes, sizeof was->store.bytes) != 0)
			return true;
	}
	return false;
}

/* For a request that moves no vote and no member: whether it names a swapped node, or changes the kind of a learner. */
static bool renames_roles(const struct model_layout *layout, const struct request *request, uint32_t voters) {
	return ((request->voters | request->spares | request->learners) & (layout->voters ^ voters)) ||
	       (request->spares & layout->learners) || (request->learners & layout->spares);
}

/* A displaced voter becomes a spare, unless the request names it. */
static void adopt(struct sim *sim, const struct request *request, uint32_t voters, uint32_t learners) {
	struct model_layout *layout = &sim->layout;
	uint32_t spares = (layout->spares | layout->voters | request->spares) & learners & ~request->learners;

	*layout = (struct model_layout){.voters = voters, .spares = spares, .learners = learners & ~spares};
	TRACE("layout: voters %x, spares %x, learners %x", layout->voters, layout->spares, layout->learners);
}

void model_layout_commit(struct sim *sim, const struct raft_configuration *members) {
	const struct raft_configuration *before = &sim->checker_raft.members;
	uint32_t voters = node_set_with_roles(members, RAFT_ROLE_VOTER);
	uint32_t learners = node_set_with_roles(members, RAFT_ROLE_LEARNER);
	uint32_t old_voters = node_set_with_roles(before, RAFT_ROLE_VOTER);
	uint32_t old_learners = node_set_with_roles(before, RAFT_ROLE_LEARNER);
	uint32_t promoted = voters & ~old_voters, demoted = learners & old_voters;
	uint32_t added = learners & ~(old_voters | old_learners);
	uint32_t removed = (old_voters | old_learners) & ~(voters | learners);
	struct request request = read_request(&sim->admin);
	bool swapped = sim->layout.voters != old_voters;

	if (!sim->plan.level)
		return;
	if (before->n == 0) {
		sim->layout.voters = (node_set_of(plan_founders(&sim->plan)) - 1) << 1;
		return;
	}
	if (raft_configuration_is_joint(before) || replaces_a_store(before, members))
		return;
	/* The entry can be another client's change of the replication factor, which refuses spares. */
	if (sim->plan.copies)
		request.spares &= node_set_with_tag(members, CONFIGURATION_SPARE);
	/* The operator never asks for a promotion and a demotion together. */
	if (node_set_count(promoted) == 1 && node_set_count(demoted) == 1 && !added && !removed) {
		sim->totals.substitutes_replaced += (demoted & ~sim->layout.voters) && (promoted & ~sim->layout.voters);
		return;
	}
	if ((promoted & ~request.voters) || (demoted & ~request.learners) || (removed & ~request.absent) ||
	    (added & ~(request.voters | request.spares | request.learners)))
		verdict_fail(VERDICT_SAFETY, "L4 unrequested-change",
			     "without a request, voters %x and learners %x become %x and %x", old_voters, old_learners,
			     voters, learners);
	/* A future voter joins as a learner first, and stays one if the rest of the change fails. */
	if (added & request.voters) {
		sim->layout.learners |= added;
	} else if (promoted || demoted || added || removed || renames_roles(&sim->layout, &request, voters)) {
		adopt(sim, &request, voters, learners);
		sim->totals.swaps_adopted += swapped;
	} else {
		sim->totals.swaps_outlasting_changes += swapped;
	}
}

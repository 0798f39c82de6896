/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/sim/checkers/checker_rules.h"

#include "lockd/state/shard/move.h"
#include "tests/sim/reference_model/model_rule.h"
#include "tests/sim/sim.h"

#include <inttypes.h>
#include <lockd/status.h>

/* The first rules precede the first version in the log, and their cluster skips version 14. */
static void check_version(const struct state *state, uint32_t node, uint32_t group) {
	struct state_rule rule;

	if (state_get_version(state).current != STATE_MACHINE_VERSION_CLOSED - 1)
		return;
	for (bool more = state_next_rule(state, NULL, &rule); more; more = state_next_rule(state, &rule, &rule))
		if (rule.rights & STATE_RULE_FLAGS)
			verdict_fail(VERDICT_SAFETY, "P15 rule-before-its-version",
				     "n%u has a rule with a flag in group %u at version 14", node, group);
}

void checker_rules_applied(struct sim *sim, uint32_t node) {
	struct host *host = sim_host(sim, node);
	raft_index applied = state_applied(node_state(host->node, sim->group));

	check_version(node_state(host->node, sim->group), node, sim->group);
	if (applied > host->applied_max[sim->group - 1].index)
		host->applied_max[sim->group - 1] =
			(struct host_entry){applied, raft_term_at(node_raft(host->node, sim->group), applied)};
}

/* A data directory that was wiped or rolled back no longer has the entry. */
void checker_rules_boot(struct sim *sim, uint32_t node) {
	struct host *host = sim_host(sim, node);
	const struct raft *raft = node_raft(host->node, sim->group);
	struct host_entry *entry = &host->applied_max[sim->group - 1];

	if (!raft || raft_term_at(raft, entry->index) != entry->term)
		*entry = (struct host_entry){0};
}

/* An added group gets its first rules by a move, and has no lock to list before that. */
static bool is_empty_new_group(const struct sim *sim, const struct host *host) {
	return sim->group > plan_founded_groups(&sim->plan) &&
	       state_get_moves(node_state(host->node, sim->group))->done == 0;
}

static bool follows_leader(const struct sim *sim, const struct host *host) {
	struct raft_status status;

	raft_get_status(node_raft(host->node, sim->group), &status);
	return status.role == RAFT_FOLLOWER && status.leader != 0 &&
	       sim->now - host->heard_leader_at[sim->group - 1] < sim->plan.timing.heartbeat;
}

static bool was_denied(struct sim *sim, const struct reader *reader) {
	const char *principal = network_get(sim, reader->caller.connection)->principal;
	char name[16] = {0};

	(void)model_name_of(reader->lock, name, sizeof name);
	for (uint64_t index = reader->caller.floor; index <= sim->model.applied; index++)
		if (!model_may(model_rules_at(&sim->model, index), principal, STATE_MAY_SEE, name))
			return true;
	return false;
}

void checker_rules_reply(struct sim *sim, const struct reader *reader, const Client__Reply *reply) {
	const struct host *host = sim_host(sim, reader->caller.node);
	uint64_t known = model_rules_at(&sim->model, host->applied_max[sim->group - 1].index)->revision;

	if ((reply->status == LOCKD_OK || reply->status == LOCKD_NOT_FOUND) && reply->revision < known &&
	    !is_empty_new_group(sim, host))
		verdict_fail(VERDICT_SAFETY, "P15 rules-went-back",
			     "n%u reads at %" PRIx64 ", but had applied the rules of %" PRIx64, host->id,
			     reply->revision, known);
	if (reply->status == LOCKD_DENIED && follows_leader(sim, host) && !was_denied(sim, reader))
		verdict_fail(VERDICT_SAFETY, "P16 denied-by-old-rules",
			     "n%u denies a read of lock-%u that the rules have allowed since index %" PRIu64, host->id,
			     reader->lock, reader->caller.floor);
}

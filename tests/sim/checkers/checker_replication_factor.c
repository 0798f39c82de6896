/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/sim/checkers/checker_replication_factor.h"

#include "lockd/state/shard/move.h"
#include "tests/sim/sim.h"

struct raft_configuration checker_copies_place(const struct sim *sim, uint32_t group) {
	struct raft_configuration placed = sim->checker_raft.members;
	struct raft_member *ring[SIM_NODES_MAX];
	uint32_t n = 0;

	for (uint32_t node = 1; node <= sim->plan.nodes; node++) {
		for (uint16_t i = 0; i < placed.n; i++) {
			if (placed.members[i].node == node && (placed.members[i].roles & RAFT_ROLE_VOTER))
				ring[n++] = &placed.members[i];
		}
	}
	for (uint32_t i = sim->model.copies; i > 0 && i < n; i++)
		ring[(group - 1 + i) % n]->roles = RAFT_ROLE_LEARNER;
	return placed;
}

void checker_copies_note(struct sim *sim, const struct node_entry *entry) {
	Command__Configuration *configuration = command__configuration__unpack(NULL, entry->n, entry->data);

	sim->totals.copies_set += sim->group == SIM_GROUP && configuration->copies != sim->model.copies;
	sim->model.configured = entry->index;
	sim->model.copies = configuration->copies;
	command__configuration__free_unpacked(configuration, NULL);
}

bool checker_copies_stands_by(struct sim *sim, uint32_t node) {
	const struct raft_configuration *cluster = &sim->parts[SIM_GROUP - 1].checker_raft.members;
	const struct raft_member *member = checker_raft_member(sim, node);

	if (sim->group == SIM_GROUP || sim->model.copies == 0 || !member || member->roles != RAFT_ROLE_LEARNER)
		return false;
	for (uint16_t i = 0; i < cluster->n; i++) {
		if (cluster->members[i].node == node)
			return cluster->members[i].roles & RAFT_ROLE_VOTER;
	}
	return false;
}

const char *checker_copies_look(struct sim *sim, uint32_t node) {
	const struct state *own = node_state(sim_host(sim, node)->node, sim->group);

	if (state_applied(own) < sim->checker_raft.members_index)
		return "a bystander does not know the members";
	for (uint32_t other = 1; other <= sim->plan.nodes; other++) {
		const struct state *theirs;

		if (!host_leads(sim_host(sim, other)))
			continue;
		theirs = node_state(sim_host(sim, other)->node, sim->group);
		if (state_get_moves(own)->done != state_get_moves(theirs)->done ||
		    state_count_move_chunks(own) != state_count_move_chunks(theirs))
			return "a bystander has missed a step of a move";
		if (state_has_rules(own) != state_has_rules(theirs))
			return "a bystander has other rules";
		if (state_get_version(own).current != state_get_version(theirs).current)
			return "a bystander has another machine version";
	}
	return NULL;
}

/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/sim/checkers/liveness.h"

#include "lockd/state/state.h"
#include "tests/sim/checkers/checker_replication_factor.h"
#include "tests/sim/sim.h"

#include <inttypes.h>
#include <stdio.h>

enum { LOOK_US = 100000 };

/* Who was a member under a store that was found damaged is to be one under the store that it has. */
static bool is_missing(struct sim *sim, uint32_t node) {
	const struct raft_configuration *members = &sim->checker_raft.members;
	for (uint16_t i = 0; i < members->n; i++) {
		if (members->members[i].node == node)
			return !checker_raft_member(sim, node) && sim_host(sim, node)->n_past > 0;
	}
	return false;
}

/* NULL: as it should be. Machines that are no members have no say and no duties. */
static const char *look_at_nodes(struct sim *sim) {
	const struct state *first = NULL;
	uint32_t leaders = 0;

	if (sim->checker_raft.members.n == 0)
		return "the cluster is not founded";
	if (raft_configuration_is_joint(&sim->checker_raft.members))
		return "a change of members is stuck halfway";
	for (uint32_t node = 1; node <= sim->plan.nodes; node++) {
		const struct raft *raft = node_raft(sim_host(sim, node)->node, sim->group);
		const struct state *state = node_state(sim_host(sim, node)->node, sim->group);
		struct raft_status status;
		if (is_missing(sim, node))
			return "a damaged node is not taken back";
		if (!checker_raft_member(sim, node))
			continue;
		if (!raft || !state)
			return "a node is still blank";
		if (checker_copies_stands_by(sim, node)) {
			const char *lacks = checker_copies_look(sim, node);
			if (lacks)
				return lacks;
			continue;
		}
		raft_get_status(raft, &status);
		leaders += status.role == RAFT_LEADER;
		if (!first)
			first = state;
		if (state_applied(state) != state_applied(first))
			return "replicas are at different indexes";
		if (state_get_hash(state).low != state_get_hash(first).low)
			return "replicas differ";
	}
	return leaders == 1 ? NULL : leaders ? "more than one leader" : "no leader";
}

static const char *look_at_clients(const struct sim *sim) {
	for (uint32_t client = 0; client < sim_parts(sim); client++) {
		if (!client_is_idle(&sim->clients[client]))
			return "a client waits for an answer";
	}
	for (uint32_t reader = 0; reader < sim->plan.readers; reader++) {
		if (!reader_is_idle(&sim->readers[reader]))
			return "a read waits for an answer";
	}
	if (!archivist_is_idle(&sim->archivist))
		return "a backup has no end";
	if (!ruler_is_done(sim))
		return "rules stay that nobody wants";
	if (!admin_is_idle(&sim->admin))
		return "a change of members or leader has no end";
	for (size_t i = 0; i < sim->model.n_sessions; i++) {
		if (sim->model.sessions[i]->live)
			return "a session without client does not expire";
	}
	for (uint32_t lock = 0; lock < SIM_LOCKS_MAX; lock++) {
		if (sim->model.locks[lock].holder || sim->model.locks[lock].n_queue > 0)
			return "a lock stays held";
		if (sim->model.locks[lock].rest_began)
			return "a lock rests for ever";
	}
	return checker_lock_observers_are_complete(sim) ? NULL : "an observer misses a change";
}

static void trace_nodes(struct sim *sim, uint32_t unused) {
	(void)unused;
	for (uint32_t node = 1; node <= sim->plan.nodes; node++) {
		const struct raft *raft = node_raft(sim_host(sim, node)->node, sim->group);
		const struct state *state = node_state(sim_host(sim, node)->node, sim->group);
		struct raft_status status;
		if (!raft || !state)
			continue;
		raft_get_status(raft, &status);
		TRACE("n%u role=%d term=%" PRIu64 " leader=%u log=%" PRIu64 "..%" PRIu64 " commit=%" PRIu64
		      " applied=%" PRIu64,
		      node, (int)status.role, status.term, status.leader, status.first, status.last, status.commit,
		      state_applied(state));
	}
	for (uint32_t i = 0; i < sim_parts(sim); i++) {
		const struct client *client = &sim->clients[i];
		if (!client_is_idle(client))
			TRACE("c%u session=%" PRIx64 " opening=%d connection=%" PRIu64 " node=%u", client->id,
			      client->session, client->opening, client->connection, client->node);
	}
}

static void look(struct sim *sim, const char **ret_missing) {
	*ret_missing = library_look(sim);
	if (!*ret_missing)
		*ret_missing = groups_look(sim);
	if (!*ret_missing)
		*ret_missing = checker_move_look(sim);
	for (uint32_t group = 1; group <= plan_groups(&sim->plan) && !*ret_missing; group++) {
		uint32_t before = groups_turn_to(sim, group);
		*ret_missing = look_at_nodes(sim);
		if (!*ret_missing)
			*ret_missing = look_at_clients(sim);
		(void)groups_turn_to(sim, before);
	}
}

bool liveness_is_reached(struct sim *sim) {
	struct liveness *liveness = &sim->liveness;
	const char *missing;

	if (!sim->healed) {
		/* Healing can restart every node, and a restarted node cannot detect a rollback (ADR 8). */
		if (sim->now < sim->plan.chaos || (sim->old_copy.stage == OLD_COPY_RETURNED && sim->old_copy.forgotten))
			return false;
		TRACE("healed");
		sim->healed = true;
		liveness->healed_at = sim->now;
		nemesis_heal(sim);
		majority_begin(sim);
	}
	if (sim->now < liveness->looked_at + LOOK_US)
		return false;
	liveness->looked_at = sim->now;
	nemesis_release(sim);
	look(sim, &missing);
	if (!majority_has_served(sim))
		missing = "a group grants no lock";
	if (!missing)
		return true;
	if (sim->now > liveness->healed_at + sim->plan.liveness + library_pacing_us(sim)) {
		groups_each(sim, trace_nodes, 0);
		verdict_fail(VERDICT_LIVENESS,
			     sim->majority.minority ? "P12 majority-grants-nothing" : "P12 no-progress",
			     "%.1f s after all faults: %s",
			     (double)(sim->now - liveness->healed_at) / 1e6, missing);
	}
	return false;
}

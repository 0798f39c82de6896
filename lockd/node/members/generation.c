/* SPDX-License-Identifier: Apache-2.0 */
#include "lockd/node/members/generation.h"

#include "lockd/node/replica.h"
#include "lockd/state/shard/recovery.h"

static const struct state_recovery *generation_plan(const struct replica *replica) {
	return state_get_recovery(replica->node->replicas[0]->state, replica->group);
}

/* A log never spans two generations, because only a snapshot crosses the gap. */
uint32_t generation_of_log(const struct replica *replica) {
	return generation_of(state_applied_term(replica->state));
}

bool generation_is_obsolete(const struct replica *replica) {
	uint32_t own = generation_of_log(replica);

	return own < generation_of(replica->status.term) || own < generation_plan(replica)->generation;
}

bool generation_forbids_leading(const struct replica *replica) {
	return generation_is_obsolete(replica) || cluster_lease_is_missing(replica);
}

bool generation_is_pending(const struct node *node, uint32_t group) {
	return state_get_recovery(node->replicas[0]->state, group)->phase != STATE_RECOVERY_DONE;
}

bool generation_terms_are_stored(const struct node *node) {
	for (size_t i = 1; i < node->n_replicas; i++) {
		const struct replica *replica = node->replicas[i];

		if (generation_is_pending(node, replica->group) &&
		    generation_of(replica->status.durable_term) < generation_plan(replica)->generation)
			return false;
	}
	return true;
}

bool generation_blocks_moves(const struct replica *replica) {
	return generation_is_pending(replica->node, replica->group) || generation_is_obsolete(replica) ||
	       state_waiting_period_ms(replica->state) > 0;
}

/* SPDX-License-Identifier: Apache-2.0 */
#include "lockd/node/shard/group_rebuild.h"

#include "lockd/node/base/configuration.h"
#include "lockd/node/members/generation.h"
#include "lockd/node/replica.h"
#include "lockd/state/shard/recovery.h"

/* Each generation skips this many log indexes, so that no revision or session ID of the lost voters is used again. */
#define GENERATION_INDEX_GAP (UINT64_C(1) << 40)

static_assert((LIMIT_RECOVERIES_MAX + 1) * GENERATION_INDEX_GAP < UINT64_C(1) << 47, "revisions fit into 63 bits");

/* A restarted replica without a leader does not know which entries are committed, so all of them count. */
static struct state *rebuild_replay(const struct replica *replica) {
	struct state *state = state_clone(replica->state);
	const struct state_outcome *outcomes;
	const struct node_entry *entry;
	size_t n;

	while ((entry = cache_get(&replica->cache, state_applied(state) + 1))) {
		if (entry->type != RAFT_ENTRY_COMMANDS)
			configuration_apply(replica->node, state, entry);
		else if (state_apply(state, entry->index, entry->term, entry->data, entry->n, &outcomes, &n) < 0)
			break;
	}
	return state;
}

/* All voters of the cluster vote in the group until the next membership change. A majority of them is known to be
 * up. */
static struct node_bytes rebuild_pack_members(struct node *node) {
	const struct replica *first = node->replicas[0];
	const struct members_item *applied = members_at(&first->members, state_applied(first->state));
	struct configuration *members = turn_alloc(&node->turn, sizeof *members);

	configuration_leave(configuration_from_log(node, applied->bytes), members);
	members->follows = applied->index;
	return configuration_pack(node, members);
}

static void rebuild_install(struct replica *replica, uint32_t generation) {
	struct node *node = replica->node;
	raft_index index = replica->status.last + (generation - generation_of_log(replica)) * GENERATION_INDEX_GAP;
	struct state *survivor = rebuild_replay(replica);
	struct state *state = state_rebuild(node->replicas[0]->state, survivor, node->map.dealt, index,
					    generation_first_term(generation));

	TURN_TRACE(&node->turn, replica->group, "event=group-rebuilt generation=%u last=%llu cooldowns=%llu wait_ms=%u",
		   generation, (unsigned long long)replica->status.last,
		   (unsigned long long)state_get_counts(state).rests, state_waiting_period_ms(state));
	(void)state_free(survivor);
	snapshot_stage_local(replica, state, rebuild_pack_members(node));
}

/* The record names the store too: a replaced data directory must not build a second state for the same generation. */
static bool rebuild_is_ours(const struct replica *replica, const struct state_recovery *plan) {
	const struct node *node = replica->node;

	return plan->phase == STATE_RECOVERY_REBUILDING && plan->node == node->id &&
	       memcmp(plan->store, node->config.store.bytes, sizeof plan->store) == 0 &&
	       generation_of_log(replica) < plan->generation &&
	       replica->status.term <= generation_first_term(plan->generation);
}

void group_rebuild_advance(struct replica *replica) {
	const struct state_recovery *plan = state_get_recovery(replica->node->replicas[0]->state, replica->group);
	raft_term first_term = generation_first_term(plan->generation);

	if (replica->status.role != RAFT_FOLLOWER && generation_forbids_leading(replica)) {
		if (replica->leading)
			TURN_TRACE(&replica->node->turn, replica->group, "event=group-fenced reason=\"%s\"",
				   generation_is_obsolete(replica) ? "the group is being recovered"
								   : "this node has lost contact with group 1");
		(void)replica_raft(replica, &(struct raft_event){.kind = RAFT_STEP_DOWN}, NULL);
	}
	if (generation_is_pending(replica->node, replica->group) && replica->status.term < first_term &&
	    !replica_is_blank(replica))
		(void)replica_raft(replica, &(struct raft_event){.kind = RAFT_RAISE_TERM, .term = first_term}, NULL);
	if (rebuild_is_ours(replica, plan) && !replica_is_blank(replica) && !replica->snapshot.staged &&
	    replica->last_seq == replica->saved_seq)
		rebuild_install(replica, plan->generation);
}

/* SPDX-License-Identifier: Apache-2.0 */
#include "lockd/node/shard/group_recovery.h"

#include "lockd/node/base/configuration.h"
#include "lockd/node/members/generation.h"
#include "lockd/node/replica.h"
#include "lockd/state/locks/token_floor.h"
#include "lockd/state/shard/recovery.h"

#include <sys/param.h>

enum {
	/* A leader change extends the waiting period by at most this much, plus the time without a leader. */
	RECOVERY_COUNT_DOWN_MS = 1000,
	/* An epoch has 2^40 fencing tokens and lasts for 256 s. */
	RECOVERY_TOKENS_PER_SECOND_SHIFT = 32,
	RECOVERY_EPOCH_S = 256,
};

static const struct state_recovery *recovery_of(const struct node *node, uint32_t group) {
	return state_get_recovery(node->replicas[0]->state, group);
}

static bool recovery_is_fencing(const struct node *node, uint32_t group) {
	return recovery_of(node, group)->phase == STATE_RECOVERY_FENCING;
}

static void recovery_propose(struct replica *replica, Command__Recover *step) {
	replica->recovery.ticket = pending_push_own(replica, OWN_COMMAND(RECOVER, .recover = step));
}

/* ---- The leader of group 1 ---- */

/* No slot has outrun the floor of the cluster's epoch, nor the clock since an earlier recovery. The latter counts one
 * epoch less, so that a later recovery or restore of the whole cluster exceeds it. The gap covers a wrong clock. */
static uint64_t recovery_choose_token(const struct node *node) {
	uint64_t seconds = node->config.epoch_clock_s + (node->clocks.boot - node->started_boot) / 1000000;
	uint64_t token = token_floor_at(node->epoch, (int64_t)(seconds + 2) * 1000000); /* rounded down twice */

	if (seconds > RECOVERY_EPOCH_S && seconds / RECOVERY_EPOCH_S < STATE_EPOCH_MAX)
		token = MAX(token, (seconds - RECOVERY_EPOCH_S) << RECOVERY_TOKENS_PER_SECOND_SHIFT);
	for (size_t i = 0; i < node->n_replicas; i++) {
		uint64_t above = state_highest_token(node->replicas[i]->state) + GENERATION_TOKEN_GAP;

		if (above > token)
			token = above;
	}
	return token;
}

/* `builder` is only for the phase REBUILDING. */
static void recovery_enter(struct replica *lost, enum state_recovery_phase phase, const struct raft_member *builder) {
	static const char *const names[] = {"done", "fencing", "rebuilding"};
	struct node *node = lost->node;
	Command__Recover step = COMMAND__RECOVER__INIT;
	Record__Recovery record = RECORD__RECOVERY__INIT;

	step.record = &record;
	record.group = lost->group;
	record.phase = phase;
	record.generation = recovery_of(node, lost->group)->generation + (phase == STATE_RECOVERY_FENCING);
	if (builder) {
		record.node = builder->node;
		record.store = (ProtobufCBinaryData){sizeof builder->store.bytes, (uint8_t *)builder->store.bytes};
		record.token = recovery_choose_token(node);
		record.wait_ms = state_longest_ttl_ms(node->replicas[0]->state);
		if (record.wait_ms < state_get_group(node->replicas[0]->state)->longest_lease_ms)
			record.wait_ms = state_get_group(node->replicas[0]->state)->longest_lease_ms;
		/* After an offline recovery, holders may exist that have no session in group 1. */
		if (record.wait_ms < state_waiting_period_ms(node->replicas[0]->state))
			record.wait_ms = state_waiting_period_ms(node->replicas[0]->state);
	}
	TURN_TRACE(&node->turn, lost->group, "event=group-recovery phase=%s generation=%u builder=%u", names[phase],
		   record.generation, record.node);
	recovery_propose(node->replicas[0], &step);
}

/* The source of the move is lost, so the target's log decides whether the slot has arrived. */
static void recovery_end_move(struct replica *first, const struct state_move *open) {
	const struct state_moves *target = state_get_moves(node_find_replica(first->node, open->to)->state);
	Command__Recover revert = COMMAND__RECOVER__INIT;
	Command__Move end = COMMAND__MOVE__INIT;

	if (target->done == open->number && target->hindrance == STATE_UNHINDERED) {
		end.step = COMMAND__MOVE__STEP__END;
		end.number = open->number;
		end.slot = open->slot;
		first->recovery.ticket = migration_propose(first, &end);
	} else if (target->done == open->number || recovery_is_fencing(first->node, open->to)) {
		revert.step = COMMAND__RECOVER__STEP__REVERT;
		revert.group = open->from;
		revert.move = open->number;
		recovery_propose(first, &revert);
	}
}

/* A group that runs on all voters has no cluster lease, and the leader of group 1 cannot know whether the lost nodes
 * have returned to that. Such a group stops once a majority refuses its terms. */
static bool recovery_has_fenced_majority(const struct replica *first, uint8_t role) {
	const struct raft_configuration *members = raft_members(first->raft, NULL);
	uint32_t voters = configuration_count(members, role), fenced = 0;

	for (uint16_t i = 0; i < members->n; i++)
		fenced += (members->members[i].roles & role) && survivor_is_fenced(first, members->members[i].node);
	return voters == 0 || fenced > voters / 2;
}

static void recovery_finish_fencing(struct replica *first, struct replica *lost) {
	const struct raft_member *builder;
	struct state_move open;

	if (state_find_move(first->state, lost->group, &open)) {
		if (open.from == lost->group)
			recovery_end_move(first, &open);
		return;
	}
	survivor_consider(lost, first->node->id, lost->status.last);
	builder = survivor_find_builder(first, lost->survivor.node);
	if (builder && first->node->clocks.mono >= first->recovery.leases_end &&
	    recovery_has_fenced_majority(first, RAFT_ROLE_VOTER) &&
	    recovery_has_fenced_majority(first, RAFT_ROLE_VOTER_OUTGOING))
		recovery_enter(lost, STATE_RECOVERY_REBUILDING, builder);
}

/* A builder that fails may already have passed its state on, so another attempt needs another generation. */
static void recovery_finish_rebuilding(struct replica *first, struct replica *lost) {
	const struct state_recovery *plan = recovery_of(first->node, lost->group);
	const struct raft_member *builder = survivor_find_builder(first, plan->node);
	bool failed = !builder || memcmp(builder->store.bytes, plan->store, sizeof plan->store) != 0;

	if (state_applied_term(lost->state) > generation_first_term(plan->generation))
		recovery_enter(lost, STATE_RECOVERY_DONE, NULL);
	else if (failed && first->node->clocks.mono >= first->recovery.leases_end &&
		 plan->generation < LIMIT_RECOVERIES_MAX)
		recovery_enter(lost, STATE_RECOVERY_FENCING, NULL);
}

/* All recoveries share one timer, because a reverted slot may have been served by the other lost group. */
static void recovery_control(struct replica *first) {
	struct node *node = first->node;
	uint32_t generations = 0;

	for (uint32_t group = NODE_GROUP_MEMBERS + 1; group <= node->n_replicas; group++)
		generations += recovery_of(node, group)->generation;
	if (generations != first->recovery.generations) {
		first->recovery.generations = generations;
		first->recovery.leases_end = node->clocks.mono + cluster_lease_expiry_time(node);
		first->recovery.recorded = state_applied(first->state);
		first->recovery.n_fenced = 0;
	}
	for (size_t i = 1; generations > 0 && i < node->n_replicas; i++) {
		struct replica *other = node->replicas[i];

		if (recovery_is_fencing(node, other->group))
			recovery_finish_fencing(first, other);
		else if (generation_is_pending(node, other->group))
			recovery_finish_rebuilding(first, other);
	}
}

/* ---- The leader of any group ---- */

static void recovery_abandon_move(struct replica *replica) {
	Command__Recover step = COMMAND__RECOVER__INIT;
	const struct state *state = replica->state;
	struct state_move open;

	if (!state_find_move(replica->node->replicas[0]->state, replica->group, &open) ||
	    !recovery_is_fencing(replica->node, open.from == replica->group ? open.to : open.from))
		return;
	step.step = COMMAND__RECOVER__STEP__ABANDON;
	step.move = open.number;
	if (state_get_moves(state)->done < open.number ||
	    (state_count_move_chunks(state) > 0 && state_get_move_chunk(state, 0)->move == open.number))
		recovery_propose(replica, &step);
}

static void recovery_count_down(struct replica *replica) {
	const struct state_recovery *own = state_get_recovery(replica->state, replica->group);
	const struct state_recovery *plan = recovery_of(replica->node, replica->group);
	bool waived = plan->waived && plan->generation == own->generation;
	raft_usec now = replica->node->clocks.mono;
	Command__Recover step = COMMAND__RECOVER__INIT;

	/* The controller and `lockctl status` read the remaining time from standby replicas too. */
	standby_wake(replica);
	step.step = COMMAND__RECOVER__STEP__COUNT_DOWN;
	if (!waived && now < replica->recovery.wait_ends)
		step.wait_ms = (uint32_t)((replica->recovery.wait_ends - now + 999) / 1000);
	if (step.wait_ms == 0)
		TURN_TRACE(&replica->node->turn, replica->group, "event=waiting-period-ended waived=%d", waived);
	if (step.wait_ms == 0 || step.wait_ms + RECOVERY_COUNT_DOWN_MS <= own->wait_ms)
		recovery_propose(replica, &step);
}

void group_recovery_advance(struct replica *replica) {
	uint32_t wait_ms = state_waiting_period_ms(replica->state);

	if (replica->recovery.term != replica->leading_term)
		replica->recovery =
			(struct group_recovery){.term = replica->leading_term,
						.wait_ends = replica->node->clocks.mono + (raft_usec)wait_ms * 1000};
	if (replica->recovery.ticket > replica->pendings.applied)
		return;
	if (wait_ms > 0)
		recovery_count_down(replica);
	if (replica->node->n_replicas == 1)
		return;
	recovery_abandon_move(replica);
	if (replica->group == NODE_GROUP_MEMBERS)
		recovery_control(replica);
}

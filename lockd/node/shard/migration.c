/* SPDX-License-Identifier: Apache-2.0 */
#include "lockd/node/shard/migration.h"

#include "lockd/node/base/reply_fields.h"
#include "lockd/node/boot/found.h"
#include "lockd/node/replica.h"
#include "lockd/node/shard/transit.h"

/* The source waits this many election timeouts for the target: long enough for a leader change and one commit. */
enum { MIGRATION_PREPARE_ELECTIONS = 2 };
/* It waits this much longer for a target that has a leader, which may have slow disks or need a snapshot. */
enum { MIGRATION_SLOW_TARGET_US = 10 * 1000 * 1000 };

void mover_notice(struct replica *replica) {
	replica->mover.steps = state_get_moves(replica->state)->steps;
	map_learn(replica);
	bystanders_note_news(replica, state_applied(replica->state));
	if (replica->group == NODE_GROUP_MEMBERS)
		found_added(replica->node);
	replica->node->controller.idle = replica->node->controller.scanned = false;
	replica->node->stirred = replica->node->n_replicas > 1;
}

void mover_stepped(struct replica *replica, const struct state_outcome *outcome) {
	uint32_t hindrance = state_get_moves(replica->state)->hindrance;
	const char *event = NULL;

	if (!replica->leading)
		return;
	replica->mover.announced = outcome->revision >> 16;
	replica->mover.reached = 0;
	switch (outcome->status) {
	case COMMAND__MOVE__STEP__GROW: replica->node->controller.growing = false; break;
	case COMMAND__MOVE__STEP__PARCEL: event = "arrived"; break;
	case COMMAND__MOVE__STEP__DEPART:
		event = hindrance == STATE_UNHINDERED ? "departed" : "stays";
		if (hindrance == STATE_UNHINDERED)
			watches_depart(replica, outcome->slot);
		break;
	default: break;
	}
	if (event && outcome->slot < LIMIT_SLOTS)
		TURN_TRACE(&replica->node->turn, replica->group, "event=slot-%s slot=%u move=%llu", event,
			   outcome->slot, (unsigned long long)outcome->index);
}

uint64_t migration_propose(struct replica *replica, Command__Move *move) {
	/* The export calculates the remaining time of each timer from the last Tick. */
	if (move->step == COMMAND__MOVE__STEP__DEPART)
		group_clock_tick(replica);
	return pending_push_own(replica, OWN_COMMAND(MOVE, .move = move));
}

/* The node that takes the next step is usually a follower of this group and would learn of the commit only from the
 * next heartbeat. The leader therefore sends one whenever another follower has stored the entry. */
static void migration_announce(struct replica *replica) {
	const struct raft_configuration *members = raft_members(replica->raft, NULL);
	struct raft_event event = {.kind = RAFT_PROVE};
	struct mover *mover = &replica->mover;
	uint32_t reached = 0;
	struct raft_peer peer;

	for (uint16_t i = 0; i < members->n; i++)
		reached += members->members[i].node != replica->node->id &&
			   raft_get_peer(replica->raft, members->members[i].node, &peer) &&
			   peer.match >= mover->announced;
	if (reached + 1 >= members->n)
		mover->announced = 0;
	if (reached > mover->reached)
		(void)replica_raft(replica, &event, NULL);
	mover->reached = reached;
}

/* An export cannot be undone, so the source keeps serving the slot until the target has committed PREPARE. If this
 * node is a standby in the target, it must also catch up first. */
static bool migration_target_is_ready(const struct replica *source, const struct replica *target, uint32_t number) {
	uint32_t version = state_get_version(target->state).current;

	if (state_get_moves(target->state)->prepared < number)
		return false;
	/* Under an earlier version, the slot's next token could equal its last one as a double. */
	if (version < state_get_version(source->state).current || version < source->upgrade.proposed)
		return false;
	if (target->leading)
		return true;
	return !bystander_is_behind(target) && membership_hears(source, bystander_find_leader(target));
}

/* Returns true when the source has waited long enough for the target. It then declines, to be free for other moves. */
static bool migration_wait_is_over(struct replica *replica, const struct replica *target, uint32_t number) {
	const struct node *node = replica->node;
	struct mover *mover = &replica->mover;

	if (mover->awaited != number) {
		mover->awaited = number;
		mover->awaited_since = node->clocks.mono;
		mover->decline_at = node->clocks.mono + MIGRATION_PREPARE_ELECTIONS * node->config.timing.election_max;
	}
	if (bystander_find_leader(target) > 0 && node->clocks.mono < mover->decline_at + MIGRATION_SLOW_TARGET_US)
		return false;
	return node->clocks.mono >= mover->decline_at;
}

static void migration_prepare(struct replica *replica, const struct state_move *plan) {
	Command__Move move = COMMAND__MOVE__INIT;

	if (state_get_moves(replica->state)->prepared >= plan->number)
		return;
	move.step = COMMAND__MOVE__STEP__PREPARE;
	move.number = plan->number;
	move.slot = plan->slot;
	replica->mover.ticket = migration_propose(replica, &move);
}

/* Returns the reason to decline a move whose target is ready. The access rules have no holders to protect. */
static enum state_hindrance migration_find_blocker(const struct replica *source, const struct replica *target,
						   const struct state_move *plan) {
	const struct mover *mover = &source->mover;
	raft_usec waited = mover->awaited == plan->number ? source->node->clocks.mono - mover->awaited_since : 0;
	uint32_t slot = plan->slot;

	if (!state_has_room_for_slot(target->state))
		return STATE_MOVE_BLOCKED_BY_TARGET;
	if (slot == STATE_SLOT_OF_RULES || state_get_place(source->node->replicas[0]->state, slot)->forced)
		return STATE_UNHINDERED;
	if (transit_importer_lags(source, target) || transit_is_too_long(source, target, slot, waited))
		return STATE_MOVE_BLOCKED_BY_TRANSIT;
	return STATE_UNHINDERED;
}

static void migration_export(struct replica *replica, const struct state_move *plan) {
	const struct replica *target = node_find_replica(replica->node, plan->to);
	Command__Move move = COMMAND__MOVE__INIT;

	if (!target)
		return;
	move.number = plan->number;
	move.slot = plan->slot;
	move.to = plan->to;
	if (state_get_moves(replica->state)->done < plan->number) {
		bool ready = migration_target_is_ready(replica, target, plan->number);

		if ((!ready || transit_importer_lags(replica, target)) &&
		    !migration_wait_is_over(replica, target, plan->number))
			return;
		move.step = COMMAND__MOVE__STEP__DEPART;
		move.hindrance = ready ? migration_find_blocker(replica, target, plan) : STATE_MOVE_BLOCKED_BY_QUORUM;
	} else if (state_count_move_chunks(replica->state) > 0 &&
		   state_get_move_chunk(replica->state, 0)->move == plan->number &&
		   state_get_moves(target->state)->done >= plan->number) {
		move.step = COMMAND__MOVE__STEP__DISCARD;
	} else {
		return;
	}
	replica->mover.ticket = migration_propose(replica, &move);
}

/* The import does not depend on the controller, so an exported slot arrives even if group 1 has no leader. */
static void migration_import(struct replica *replica, const struct replica *exporter) {
	const struct state *source = exporter->state;
	uint32_t have = state_count_move_chunks(replica->state), all = state_count_move_chunks(source);

	if (all == 0 || state_get_move_chunk(source, 0)->to != replica->group ||
	    state_get_move_chunk(source, 0)->move <= state_get_moves(replica->state)->done ||
	    state_is_overfull(replica->state) || upgrade_lags_rules(replica))
		return;
	for (uint32_t i = have; i < all && i < have + TRANSIT_CHUNKS_PER_BATCH; i++) {
		const struct state_parcel *from = state_get_move_chunk(source, i);
		Record__Parcel parcel = RECORD__PARCEL__INIT;
		Command__Move move = COMMAND__MOVE__INIT;

		move.step = COMMAND__MOVE__STEP__PARCEL;
		move.parcel = &parcel;
		move.number = parcel.move = from->move;
		move.slot = parcel.slot = from->slot;
		move.from = exporter->group;
		parcel.to = from->to;
		parcel.number = from->number;
		parcel.of = from->of;
		parcel.data = read_text(from->data);
		replica->mover.ticket = migration_propose(replica, &move);
	}
	replica->pendings.burst_to = replica->mover.ticket;
}

void mover_advance(struct replica *replica) {
	const struct node *node = replica->node;
	struct state_move plan = {0};

	if (state_find_move(node->replicas[0]->state, replica->group, &plan))
		standby_wake(replica);
	if (replica->mover.announced > 0)
		migration_announce(replica);
	if (!replica->ready || replica->mover.ticket > replica->pendings.applied)
		return;
	if (plan.to == replica->group)
		migration_prepare(replica, &plan);
	if (plan.from == replica->group)
		migration_export(replica, &plan);
	for (size_t i = 0; i < node->n_replicas; i++)
		if (node->replicas[i] != replica)
			migration_import(replica, node->replicas[i]);
	if (replica->group == NODE_GROUP_MEMBERS)
		controller_advance(replica);
}

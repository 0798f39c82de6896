/* SPDX-License-Identifier: Apache-2.0 */
#include "lockd/node/shard/migration.h"

#include "lockd/node/base/reply_fields.h"
#include "lockd/node/boot/found.h"
#include "lockd/node/replica.h"

/* Half of a log entry, which leaves space for requests on other slots. */
enum { MIGRATION_CHUNKS_AT_ONCE = LIMIT_ENTRY_BYTES_MAX / LIMIT_PARCEL_BYTES / 2 };

/* The source waits this many election timeouts for the target: long enough for a leader change and one commit. */
enum { MIGRATION_PREPARE_ELECTIONS = 2 };

bool migration_is_concurrent(const struct replica *replica) {
	return state_get_version(replica->state).current >= STATE_MACHINE_VERSION_CONCURRENT_MOVES;
}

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
	Command__Command command = COMMAND__COMMAND__INIT;

	/* The export calculates the remaining time of each timer from the last Tick. */
	if (move->step == COMMAND__MOVE__STEP__DEPART)
		group_clock_tick(replica);
	command.body_case = COMMAND__COMMAND__BODY_MOVE;
	command.move = move;
	return pending_push_own(replica, &command);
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

/* An export cannot be undone, so the source keeps serving the slot until the target has committed PREPARE. If the groups
 * have different voters, each leader may be a standby in the other's group, and both must catch up first. */
static bool migration_target_is_ready(const struct replica *source, const struct replica *target, uint32_t number) {
	uint32_t leader = bystander_find_leader(target);
	struct raft_peer peer;

	/* The controller has seen a later version, so this node's replica of the target is stale. */
	if (state_get_version(target->state).current < STATE_MACHINE_VERSION_MOVES)
		return false;
	if (migration_is_concurrent(target) && state_get_moves(target->state)->prepared < number)
		return false;
	if (target->leading || (source->following.copies == 0 && target->following.copies == 0))
		return true;
	return !bystander_is_behind(target) && raft_get_peer(source->raft, leader, &peer) && peer.caught_up &&
	       membership_hears(source, leader);
}

/* Returns true when the source has waited long enough for the target. It then declines, to be free for other moves. */
static bool migration_wait_is_over(struct replica *replica, uint32_t number) {
	const struct node *node = replica->node;
	struct mover *mover = &replica->mover;

	if (mover->awaited != number) {
		mover->awaited = number;
		mover->decline_at = node->clocks.mono + MIGRATION_PREPARE_ELECTIONS * node->config.timing.election_max;
	}
	return node->clocks.mono >= mover->decline_at && migration_is_concurrent(node->replicas[0]);
}

static void migration_prepare(struct replica *replica, const struct state_move *plan) {
	Command__Move move = COMMAND__MOVE__INIT;

	if (!migration_is_concurrent(replica) || state_get_moves(replica->state)->prepared >= plan->number)
		return;
	move.step = COMMAND__MOVE__STEP__PREPARE;
	move.number = plan->number;
	move.slot = plan->slot;
	replica->mover.ticket = migration_propose(replica, &move);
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
		move.step = COMMAND__MOVE__STEP__DEPART;
		if (migration_target_is_ready(replica, target, plan->number))
			move.hindrance = state_has_room_for_slot(target->state) ? STATE_UNHINDERED
										: STATE_MOVE_BLOCKED_BY_TARGET;
		else if (migration_wait_is_over(replica, plan->number))
			move.hindrance = STATE_MOVE_BLOCKED_BY_QUORUM;
		else
			return;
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
	    state_is_overfull(replica->state))
		return;
	for (uint32_t i = have; i < all && i < have + MIGRATION_CHUNKS_AT_ONCE; i++) {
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

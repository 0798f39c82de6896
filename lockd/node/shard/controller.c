/* SPDX-License-Identifier: Apache-2.0 */
#include "lockd/node/shard/controller.h"

#include "lockd/node/base/configuration.h"
#include "lockd/node/boot/groups.h"
#include "lockd/node/members/generation.h"
#include "lockd/node/members/recovery_request.h"
#include "lockd/node/replica.h"
#include "lockd/node/serve/read.h"
#include "lockd/node/shard/balance.h"

#include <lockd/status.h>
#include <stdio.h>

#define CONTROLLER_FAULT(fault, status, ...) ((void)snprintf((fault)->text, sizeof(fault)->text, __VA_ARGS__), (status))

/* A membership change among healthy groups completes within this many election timeouts. */
enum { CONTROLLER_REMOVAL_ELECTIONS = 4 };

static_assert(LIMIT_GROUPS_MAX <= 64, "a set of groups fits into 64 bits");

static uint64_t controller_bit(uint32_t group) {
	return UINT64_C(1) << (group - 1);
}

/* Returns the target of the slot's open move, or 0. */
static uint32_t controller_find_target(const struct replica *replica, uint32_t slot) {
	struct state_move open;

	for (uint32_t i = 0; state_get_open_move(replica->state, i, &open); i++)
		if (open.slot == slot)
			return open.to;
	return 0;
}

/* Returns the group that owns the slot after all open moves have succeeded. */
static uint32_t controller_find(const struct replica *replica, uint32_t slot) {
	uint32_t target = controller_find_target(replica, slot);

	return target > 0 ? target : slot_map_find_in(replica, slot);
}

/* `groups` has the target of each slot, or 0 to leave it unchanged. */
static void controller_aim(struct replica *replica, const uint32_t *groups, Command__Move *ret) {
	ret->step = COMMAND__MOVE__STEP__AIM;
	ret->slots = slot_stats_column(replica->node);
	ret->groups = slot_stats_column(replica->node);
	for (uint32_t slot = 0; slot < LIMIT_SLOTS; slot++) {
		const struct state_place *place = state_get_place(replica->state, slot);

		if (groups[slot] == 0 ||
		    (groups[slot] == controller_find(replica, slot) && place->aim == 0 && place->hindrance == 0))
			continue;
		ret->slots[ret->n_slots++] = slot;
		ret->groups[ret->n_groups++] = groups[slot];
	}
}

static int controller_grow(struct replica *replica, uint32_t groups, Command__Move *ret,
			   struct field_fault *ret_fault) {
	struct node *node = replica->node;
	struct configuration *members = configuration_from_log(node, members_latest(&replica->members));
	struct node_bytes founding;

	if (groups < node->n_replicas)
		return CONTROLLER_FAULT(ret_fault, LOCKD_INVALID,
					"the cluster has %zu groups, and groups cannot be removed: to empty a group, "
					"move its slots to other groups",
					node->n_replicas);
	if (!members_are_settled(replica) || membership_is_busy(replica) || raft_configuration_is_joint(&members->core))
		return CONTROLLER_FAULT(ret_fault, LOCKD_UNSETTLED,
					"groups cannot be added during a membership change; retry later");

	(void)raft_members(replica->raft, &members->follows);
	members->copies = 0; /* a new group starts on all voters; its leader then applies the replication factor */
	founding = configuration_pack(node, members);
	if (founding.n > LIMIT_PARCEL_BYTES)
		return CONTROLLER_FAULT(ret_fault, LOCKD_LIMIT, "the members' addresses exceed %d bytes in total",
					LIMIT_PARCEL_BYTES);
	ret->step = COMMAND__MOVE__STEP__GROW;
	ret->from = (uint32_t)node->n_replicas;
	ret->to = groups;
	ret->founding = (ProtobufCBinaryData){.len = founding.n, .data = (uint8_t *)founding.bytes};
	node->controller.growing = true;
	return LOCKD_OK;
}

int controller_arrange(struct replica *replica, const Client__Arrange *arrange, Command__Move *ret,
		       struct field_fault *ret_fault) {
	struct node *node = replica->node;
	uint32_t *groups = slot_stats_column(node), *weights;

	switch (arrange->kind) {
	case CLIENT__ARRANGE__KIND__GROW: return controller_grow(replica, arrange->group, ret, ret_fault);
	case CLIENT__ARRANGE__KIND__MOVE:
		if (arrange->group > node->n_replicas)
			return CONTROLLER_FAULT(ret_fault, LOCKD_INVALID, "group: %u does not exist; expected 1 to %zu",
						arrange->group, node->n_replicas);
		for (size_t i = 0; i < arrange->n_slots; i++)
			groups[arrange->slots[i]] = arrange->group;
		break;
	default:
		weights = slot_stats_count_locks(node);
		for (uint32_t slot = 0; slot < LIMIT_SLOTS; slot++) {
			weights[slot] += slot_stats_load_of(node, slot);
			groups[slot] = controller_find(replica, slot);
		}
		balance_plan(weights, (uint32_t)node->n_replicas, groups);
		break;
	}
	controller_aim(replica, groups, ret);
	if (arrange->force)
		ret->hindrance = STATE_MOVE_BLOCKED_BY_TRANSIT;
	return recovery_request_check_move(node, ret, ret_fault->text, sizeof ret_fault->text);
}

/* A leader steps down soon after it loses its quorum. Until then, PREPARE prevents an export to its group. */
static bool controller_sees_leader(const struct node *node, uint32_t group) {
	const struct replica *replica = node_find_replica(node, group);

	return replica && bystander_find_leader(replica) > 0;
}

/* Whether the group can log the steps of a move. A leader of 0.9.0 serves a group before it has raised its version. */
static bool controller_counts_on(const struct node *node, uint32_t group) {
	return controller_sees_leader(node, group) &&
	       state_get_version(node_find_replica(node, group)->state).current >= UPGRADE_VERSION_MIN;
}

static bool controller_is_settled(const struct replica *replica) {
	struct state_move open;

	for (size_t i = 0; i < replica->node->n_replicas; i++)
		if (!groups_serves(replica->node->replicas[i]))
			return false;
	for (uint32_t slot = 0; slot < LIMIT_SLOTS; slot++)
		if (state_get_place(replica->state, slot)->aim > 0)
			return false;
	return !state_get_open_move(replica->state, 0, &open);
}

static bool controller_is_available(const struct replica *replica, uint32_t group) {
	struct state_move open;

	return controller_counts_on(replica->node, group) && !state_find_move(replica->state, group, &open) &&
	       !generation_blocks_moves(node_find_replica(replica->node, group));
}

/* Chooses the pending slot with the fewest locks, because its pause is the shortest and affects the fewest clients.
 * Returns false if no move can begin. */
static bool controller_choose_slot(struct replica *replica, uint64_t available, Command__Move *ret) {
	uint64_t least = UINT64_MAX;
	const uint32_t *locks = NULL;

	for (uint32_t slot = 0; slot < LIMIT_SLOTS; slot++) {
		uint32_t to = state_get_place(replica->state, slot)->aim, from;
		uint64_t rank;

		if (to == 0)
			continue;
		/* If the slot is already in its target group, BEGIN only clears the target and needs neither group. */
		from = slot_map_find_in(replica, slot);
		if (from != to && ((controller_bit(from) | controller_bit(to)) & ~available))
			continue;
		if (controller_find_target(replica, slot) > 0)
			continue;
		if (!locks)
			locks = slot_stats_count_locks(replica->node);
		rank = locks[slot];
		/* Retries come last, so that an unresponsive target cannot keep the source from its other moves. */
		if (state_get_place(replica->state, slot)->hindrance == STATE_MOVE_BLOCKED_BY_QUORUM)
			rank |= UINT64_C(1) << 32;
		if (rank >= least)
			continue;
		least = rank;
		ret->slot = slot;
		ret->from = from;
		ret->to = to;
	}
	return least < UINT64_MAX;
}

/* A new group receives the access rules before any slot. */
static bool controller_choose(struct replica *replica, Command__Move *ret) {
	struct node *node = replica->node;
	uint64_t available = 0;

	for (size_t i = 0; i < node->n_replicas; i++) {
		uint32_t group = node->replicas[i]->group;

		if (!controller_is_available(replica, group))
			continue;
		if (groups_serves(node->replicas[i])) {
			available |= controller_bit(group);
		} else if (available & controller_bit(NODE_GROUP_MEMBERS)) {
			ret->slot = STATE_SLOT_OF_RULES;
			ret->from = NODE_GROUP_MEMBERS;
			ret->to = group;
			return true;
		}
	}
	/* A move can stay pending for hours. Lock requests must not pay for a scan of all slots meanwhile. */
	if (node->controller.scanned && node->controller.available == available)
		return false;
	node->controller.available = available;
	node->controller.scanned = !controller_choose_slot(replica, available, ret);
	node->controller.idle = controller_is_settled(replica);
	return !node->controller.scanned;
}

/* Finds an open move whose source has declined it or has discarded its chunks. */
static bool controller_find_complete(const struct replica *replica, Command__Move *ret) {
	struct state_move open;

	for (uint32_t i = 0; state_get_open_move(replica->state, i, &open); i++) {
		const struct replica *source = node_find_replica(replica->node, open.from);

		if (!source || state_get_moves(source->state)->done < open.number ||
		    state_count_move_chunks(source->state) > 0)
			continue;
		ret->number = open.number;
		ret->slot = open.slot;
		ret->hindrance = state_get_moves(source->state)->hindrance;
		return true;
	}
	return false;
}

/* A group without a quorum keeps group 1 in joint consensus. If the change removes this node, the other groups have
 * already stopped replicating to it, so it cannot follow their moves. One of the new voters must take over. */
static void controller_transfer_if_removed(struct replica *replica) {
	struct node *node = replica->node;
	const struct raft_member *own = configuration_find(raft_members(replica->raft, NULL), node->id);
	struct raft_event event = {.kind = RAFT_TRANSFER};

	if (!own || own->roles != RAFT_ROLE_VOTER_OUTGOING) {
		node->controller.transfer_at = 0;
		return;
	}
	if (node->clocks.mono < node->controller.transfer_at)
		return;
	if (node->controller.transfer_at > 0 && replica_raft(replica, &event, NULL) == 0)
		TURN_TRACE(&node->turn, replica->group, "event=transfer to=%u reason=removed",
			   replica->status.transfer_to);
	node->controller.transfer_at =
		node->clocks.mono + CONTROLLER_REMOVAL_ELECTIONS * node->config.timing.election_max;
}

void controller_advance(struct replica *replica) {
	const struct state_moves *plan = state_get_moves(replica->state);
	Command__Move move = COMMAND__MOVE__INIT;

	if (replica->node->controller.idle || !controller_counts_on(replica->node, NODE_GROUP_MEMBERS))
		return;
	controller_transfer_if_removed(replica);
	if (controller_find_complete(replica, &move)) {
		move.step = COMMAND__MOVE__STEP__END;
	} else if (controller_choose(replica, &move)) {
		move.step = COMMAND__MOVE__STEP__BEGIN;
		move.number = plan->number + 1;
	} else {
		return;
	}
	replica->mover.ticket = migration_propose(replica, &move);
}

static bool controller_has_stuck_move(const struct replica *replica, uint32_t group) {
	struct state_move open;

	return state_find_move(replica->state, group, &open) &&
	       (!controller_sees_leader(replica->node, open.from) || !controller_sees_leader(replica->node, open.to));
}

/* Returns the reason why the slot's pending move is waiting, or why its last move was declined. */
static uint32_t controller_explain(const struct replica *replica, uint32_t slot) {
	const struct state_place *place = state_get_place(replica->state, slot);
	uint32_t from = slot_map_find_in(replica, slot);

	if (place->aim == 0)
		return place->hindrance;
	if (!controller_sees_leader(replica->node, from) || !controller_sees_leader(replica->node, place->aim))
		return STATE_MOVE_BLOCKED_BY_QUORUM;
	if (controller_has_stuck_move(replica, from) || controller_has_stuck_move(replica, place->aim))
		return controller_find_target(replica, slot) > 0 ? STATE_MOVE_BLOCKED_BY_QUORUM
								 : STATE_MOVE_BLOCKED_BY_MOVE;
	return place->hindrance;
}

static Client__Voters *controller_list_voters(struct replica *replica) {
	const struct raft_configuration *members = raft_members(replica->raft, NULL);
	Client__Voters *voters = turn_alloc(&replica->node->turn, sizeof *voters);

	client__voters__init(voters);
	voters->nodes = turn_alloc(&replica->node->turn, RAFT_MEMBERS_MAX * sizeof *voters->nodes);
	for (uint16_t i = 0; members && i < members->n; i++) {
		size_t at = voters->n_nodes;

		if (!(members->members[i].roles & RAFT_ROLE_VOTER))
			continue;
		for (; at > 0 && voters->nodes[at - 1] > members->members[i].node; at--)
			voters->nodes[at] = voters->nodes[at - 1];
		voters->nodes[at] = members->members[i].node;
		voters->n_nodes++;
	}
	return voters;
}

void controller_tell(struct replica *replica, const struct query *query) {
	Client__Reply reply = read_begin_reply(replica, query->level);
	Client__Layout layout = CLIENT__LAYOUT__INIT;
	struct node *node = replica->node;
	uint32_t leaders[LIMIT_GROUPS_MAX];
	Client__Voters *voters[LIMIT_GROUPS_MAX];

	layout.leaders = leaders;
	layout.voters = voters;
	for (size_t i = 0; i < node->n_replicas; i++) {
		leaders[layout.n_leaders++] = bystander_find_leader(node->replicas[i]);
		voters[layout.n_voters++] = controller_list_voters(node->replicas[i]);
	}
	layout.copies = replica->following.copies;
	layout.n_groups = layout.n_aims = layout.n_hindrances = layout.n_locks = layout.n_loads = LIMIT_SLOTS;
	layout.groups = slot_stats_column(node);
	layout.aims = slot_stats_column(node);
	layout.hindrances = slot_stats_column(node);
	layout.loads = slot_stats_column(node);
	layout.locks = slot_stats_count_locks(node);
	for (uint32_t slot = 0; slot < LIMIT_SLOTS; slot++) {
		layout.groups[slot] = slot_map_find_in(replica, slot);
		layout.aims[slot] = state_get_place(replica->state, slot)->aim;
		layout.hindrances[slot] = controller_explain(replica, slot);
		layout.loads[slot] = slot_stats_load_of(node, slot);
	}
	layout.moves = state_get_moves(replica->state)->number;
	layout.settled = controller_is_settled(replica) && member_sync_have_copies(node);
	reply.layout = &layout;
	client_reply(node, query->asker.connection, query->asker.id, &reply);
}

/* SPDX-License-Identifier: Apache-2.0 */
#include "lockd/node/members/recovery_request.h"

#include "lockd/node/base/configuration.h"
#include "lockd/node/members/generation.h"
#include "lockd/node/replica.h"
#include "lockd/state/shard/recovery.h"

#include <lockd/status.h>
#include <stdio.h>

#define REFUSE(status, text, n, ...) ((void)snprintf(text, n, __VA_ARGS__), (status))

/* A voter whose data directory was replaced responds, but can no longer vote in the group. */
static bool majority_responds(const struct replica *first, const struct raft_configuration *members, uint8_t role) {
	uint32_t voters = configuration_count(members, role), responding = 0;

	for (uint16_t i = 0; i < members->n; i++) {
		const struct raft_member *voter = &members->members[i];
		const struct raft_member *member = configuration_find(raft_members(first->raft, NULL), voter->node);
		bool replaced = !member || memcmp(&member->store, &voter->store, sizeof voter->store) != 0 ||
				(role == RAFT_ROLE_VOTER_OUTGOING && (voter->roles & RAFT_ROLE_LOST));

		responding += (voter->roles & role) && !replaced && membership_hears(first, voter->node);
	}
	return voters == 0 || responding > voters / 2;
}

static bool has_lost_quorum(const struct replica *replica) {
	const struct node *node = replica->node;
	const struct replica *first = node->replicas[0];
	const struct raft_configuration *members = raft_members(replica->raft, NULL);
	raft_usec heard =
		replica->bystander.latest.at > replica->contact ? replica->bystander.latest.at : replica->contact;

	if (replica == first || !first->ready || !members || replica->leading ||
	    node->clocks.boot - (heard > 0 ? heard : node->started_boot) <= node->config.timing.election_max)
		return false;
	return !majority_responds(first, members, RAFT_ROLE_VOTER) ||
	       !majority_responds(first, members, RAFT_ROLE_VOTER_OUTGOING);
}

static int check_group(const struct replica *replica, char *text, size_t n) {
	if (generation_is_pending(replica->node, replica->group))
		return REFUSE(LOCKD_NOT_READY, text, n,
			      "group %u is being recovered; retry when 'lockctl status' no longer reports it",
			      replica->group);
	if (has_lost_quorum(replica))
		return REFUSE(LOCKD_NOT_READY, text, n,
			      "group %u has no quorum; start its nodes or, if they are lost, run 'lockctl cluster "
			      "recover %u'",
			      replica->group, replica->group);
	return LOCKD_OK;
}

int recovery_request_check_groups(const struct node *node, char *text, size_t n) {
	int status = LOCKD_OK;

	for (size_t i = 1; status == LOCKD_OK && i < node->n_replicas; i++)
		status = check_group(node->replicas[i], text, n);
	return status;
}

int recovery_request_check_move(const struct node *node, const Command__Move *aim, char *text, size_t n) {
	bool involved[LIMIT_GROUPS_MAX + 1] = {false};
	int status = LOCKD_OK;

	for (size_t i = 0; i < aim->n_slots; i++) {
		uint32_t from = slot_map_find_in(node->replicas[0], aim->slots[i]);

		if (from != aim->groups[i])
			involved[from] = involved[aim->groups[i]] = true;
	}
	for (size_t i = 0; status == LOCKD_OK && i < node->n_replicas; i++) {
		const struct replica *replica = node->replicas[i];
		uint32_t wait_ms = state_waiting_period_ms(replica->state);

		if (!involved[replica->group])
			continue;
		status = check_group(replica, text, n);
		if (status == LOCKD_OK && wait_ms > 0)
			status = REFUSE(LOCKD_NOT_READY, text, n,
					"group %u is in the waiting period after a recovery; retry in %u s",
					replica->group, (wait_ms + 999) / 1000);
	}
	return status;
}

int recovery_request_prepare(struct replica *first, const Client__Recover *request, Command__Command *ret, char *text,
			     size_t n) {
	struct node *node = first->node;
	Command__Recover *step = turn_alloc(&node->turn, sizeof *step);
	uint32_t group = request->group, generation = state_get_recovery(first->state, group)->generation;

	if (group > node->n_replicas || (group == 0 && !request->resume))
		return REFUSE(LOCKD_INVALID, text, n, "group %u does not exist", group);
	command__recover__init(step);
	ret->body_case = COMMAND__COMMAND__BODY_RECOVER;
	ret->recover = step;
	if (request->resume) {
		step->step = COMMAND__RECOVER__STEP__WAIVE;
		step->group = group;
		return LOCKD_OK;
	}
	/* A repeated request logs a step without a record, which has no effect. */
	if (generation_is_pending(node, group))
		return LOCKD_OK;
	if (!has_lost_quorum(node_find_replica(node, group)))
		return REFUSE(LOCKD_INVALID, text, n, "group %u has a quorum and needs no recovery", group);
	if (generation >= LIMIT_RECOVERIES_MAX)
		return REFUSE(LOCKD_LIMIT, text, n,
			      "group %u has reached the limit of %d recoveries; recover the whole cluster with 'lockd "
			      "recover'",
			      group, LIMIT_RECOVERIES_MAX);
	step->record = turn_alloc(&node->turn, sizeof *step->record);
	record__recovery__init(step->record);
	step->record->group = group;
	step->record->generation = generation + 1;
	step->record->phase = STATE_RECOVERY_FENCING;
	return LOCKD_OK;
}

/* Returns the lost group whose open move with `group` cannot end until it is recovered too, or 0. */
static uint32_t find_blocker(const struct node *node, uint32_t group) {
	struct state_move open;
	uint32_t other;

	if (!state_find_move(node->replicas[0]->state, group, &open))
		return 0;
	other = open.from == group ? open.to : open.from;
	return !generation_is_pending(node, other) && has_lost_quorum(node_find_replica(node, other)) ? other : 0;
}

void recovery_request_fill_status(struct node *node, Client__NodeStatus *ret) {
	ret->recoveries = turn_alloc(&node->turn, node->n_replicas * sizeof(Client__RecoveryStatus *));
	for (size_t i = 0; i < node->n_replicas; i++) {
		const struct replica *replica = node->replicas[i];
		Client__RecoveryStatus *row;

		if (!generation_blocks_moves(replica))
			continue;
		row = ret->recoveries[ret->n_recoveries++] = turn_alloc(&node->turn, sizeof *row);
		client__recovery_status__init(row);
		row->group = replica->group;
		row->running = generation_is_pending(node, replica->group) || generation_is_obsolete(replica);
		if (row->running)
			row->blocked_by = find_blocker(node, replica->group);
		else
			row->wait_ms = state_waiting_period_ms(replica->state);
	}
}

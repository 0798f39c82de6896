/* SPDX-License-Identifier: Apache-2.0 */
/* A new incarnation out of what one node has: after the majority of a cluster is lost for good, or from a backup. It
 * becomes the checkpoint of a cluster whose only voter is this node. An entry that was never committed counts as
 * committed, and one that was may be missing here: that is the price, and why the incarnation is another one. No node
 * and no client of the old cluster talks to it by mistake, and no token of the old cluster is as large as those that
 * follow.
 *
 * Sessions stay after a recovery: their clients may still run, and must have stopped before another gets their locks.
 * In a backup they are as old as the backup is. They end by the state machine's own EXPIRE, as if a leader had waited,
 * and those that would then wait for an heir by its LINGER.
 *
 * The checkpoint stands one index and one term behind the log, so that it is no prefix of any log of the old cluster.
 */
#include "lockd/node/boot/boot.h"
#include "lockd/node/base/configuration.h"
#include "lockd/node/members/members.h"
#include "lockd/node/base/memory.h"
#include "lockd/node/replica.h"
#include "lockd/node/members/generation.h"
#include "lockd/state/shard/recovery.h"

#include <errno.h>
#include <string.h>

#define RECOVER_FAIL(node, r, ...) (snprintf((node)->error, sizeof(node)->error, __VA_ARGS__), (r))

/* The clients of the original cluster would take a drill at a member's address for that cluster. */
static int recover_check_drill(struct node *node, const struct node_recovery *recovery) {
	const size_t n = strlen(recovery->client_address);
	struct node_member member;

	for (size_t i = 0; node_get_member(node, i, &member); i++)
		if (member.client_address && strlen(member.client_address) == n &&
		    memcmp(member.client_address, recovery->client_address, n) == 0)
			return RECOVER_FAIL(node, -EINVAL,
					    "--drill cannot use the client address of node %u, because both clusters would "
					    "grant locks to the same clients; use a copy of the data and other addresses",
					    member.node);
	return 0;
}

static int recover_check(struct node *node, const struct node_recovery *recovery) {
	if (!node->identified)
		return RECOVER_FAIL(node, -EINVAL, "this node belongs to no cluster: there is nothing to recover");
	if (recovery->epoch <= node->epoch)
		return RECOVER_FAIL(node, -EINVAL, "the new epoch %u must be above the current epoch %u", recovery->epoch,
				    node->epoch);
	if (recovery->epoch > STATE_EPOCH_MAX)
		return RECOVER_FAIL(node, -EINVAL, "the new epoch %u exceeds the maximum of %d", recovery->epoch, STATE_EPOCH_MAX);
	if (memcmp(recovery->incarnation.bytes, node->incarnation.bytes, sizeof node->incarnation.bytes) == 0)
		return RECOVER_FAIL(node, -EINVAL, "the new cluster ID must differ from the current one");
	return recovery->drill ? recover_check_drill(node, recovery) : 0;
}

static int recover_apply_entry(struct replica *replica, const struct node_entry *entry) {
	const struct state_outcome *outcomes;
	size_t n;

	if (entry->type == RAFT_ENTRY_COMMANDS)
		return state_apply(replica->state, entry->index, entry->term, entry->data, entry->n, &outcomes, &n);
	configuration_apply(replica->node, replica->state, entry);
	return 0;
}

static int recover_apply(struct replica *replica) {
	for (raft_index index = replica->cache.base + 1; index <= cache_last(&replica->cache); index++) {
		int r = recover_apply_entry(replica, cache_get(&replica->cache, index));

		if (r < 0) {
			upgrade_explain(replica, index, r, replica->node->error, sizeof replica->node->error);
			return -EBADMSG;
		}
	}
	return 0;
}

/* ---- Sessions of a backup -----------------------------------------------------------------------------------------
 */

static size_t recover_gather(const struct state *state, state_session_id after,
			     uint64_t ret_opened[LIMIT_SESSIONS_PER_COMMAND]) {
	struct state_session session = {.id = after};
	size_t n = 0;

	while (n < LIMIT_SESSIONS_PER_COMMAND && state_next_session(state, session.id, &session))
		ret_opened[n++] = session.id;
	return n;
}

/* As an entry of its own. */
static int recover_command(struct replica *replica, Command__Command *command, raft_term term) {
	Command__Batch batch = COMMAND__BATCH__INIT;
	const struct state_outcome *outcomes;
	size_t n_outcomes, bytes;
	uint8_t *packed;
	int r;

	batch.commands = &command;
	batch.n_commands = 1;
	bytes = command__batch__get_packed_size(&batch);
	packed = memory_new(bytes);
	(void)command__batch__pack(&batch, packed);
	r = state_apply(replica->state, state_applied(replica->state) + 1, term, packed, bytes, &outcomes, &n_outcomes);
	free(packed);
	return r;
}

static int recover_expire(struct replica *replica, uint64_t *opened, size_t n, raft_term term) {
	Command__Expire expire = COMMAND__EXPIRE__INIT;

	expire.term = term;
	expire.opened = opened;
	expire.n_opened = n;
	return recover_command(replica, OWN_COMMAND(EXPIRE, .expire = &expire), term);
}

static int recover_disinherit(struct replica *replica, uint64_t opened, raft_term term) {
	Command__Linger linger = COMMAND__LINGER__INIT;
	uint32_t quarters = 4; /* of the time that the heir had */

	linger.term = term;
	linger.opened = &opened;
	linger.quarters = &quarters;
	linger.n_opened = linger.n_quarters = 1;
	return recover_command(replica, OWN_COMMAND(LINGER, .linger = &linger), term);
}

static int recover_end_sessions(struct replica *replica) {
	uint64_t *opened = memory_new(LIMIT_SESSIONS_PER_COMMAND * sizeof *opened);
	raft_term term = replica->status.term + 1;
	struct state_session left = {0};
	state_session_id after = 0;
	int r = 0;
	size_t n;

	while (r == 0 && (n = recover_gather(replica->state, after, opened)) > 0) {
		after = opened[n - 1];
		r = recover_expire(replica, opened, n, term);
	}
	free(opened);
	while (r == 0 && state_next_session(replica->state, left.id, &left))
		r = recover_disinherit(replica, left.id, term);
	if (r != 0 || state_get_counts(replica->state).sessions > 0)
		return RECOVER_FAIL(replica->node, -EBADMSG,
				    "the backup is corrupt: the restore could not release the locks recorded in it");
	return 0;
}

/* ---- The new incarnation ------------------------------------------------------------------------------------------
 */

/* The present cluster and all that it has replaced, in memory of the turn. The list is part of the bootstrap entry,
 * which every member, checkpoint and backup keeps unchanged, also in releases that do not know the field. */
static struct node_bytes recover_list_predecessors(struct node *node) {
	struct node_bytes earlier = configuration_get_predecessors(node, replica_get_founding(node->replicas[0]));
	uint8_t *list = turn_alloc(&node->turn, LIMIT_UUID_BYTES + earlier.n);

	memcpy(list, node->incarnation.bytes, LIMIT_UUID_BYTES);
	if (earlier.n > 0)
		memcpy(list + LIMIT_UUID_BYTES, earlier.bytes, earlier.n);
	return (struct node_bytes){.bytes = list, .n = LIMIT_UUID_BYTES + earlier.n};
}

bool node_replaces(struct node *node, const struct node_uuid *cluster) {
	struct node_bytes list;

	if (node_is_blank(node))
		return false;
	list = configuration_get_predecessors(node, replica_get_founding(node->replicas[0]));
	for (size_t at = 0; at < list.n; at += LIMIT_UUID_BYTES)
		if (memcmp(list.bytes + at, cluster->bytes, LIMIT_UUID_BYTES) == 0)
			return true;
	return false;
}

/* This node alone, with the times that the cluster had. */
static struct node_bytes recover_pack_configuration(struct replica *replica, const struct node_recovery *recovery,
						     raft_index follows, struct node_bytes predecessors) {
	/* One that was never founded here has none, and those of the first group stand for it. */
	const struct raft_configuration *last =
		raft_members((replica_is_blank(replica) ? replica->node->replicas[0] : replica)->raft, NULL);
	const struct raft_member *before = configuration_find(last, replica->node->id);
	struct configuration *alone = turn_alloc(&replica->node->turn, sizeof *alone);
	struct raft_member self = {
		.node = replica->node->id, .roles = RAFT_ROLE_VOTER, .priority = before ? before->priority : 0};

	*alone = (struct configuration){.core = {.promise_ms = last->promise_ms, .drift_ppm = last->drift_ppm}};
	memcpy(self.store.bytes, replica->node->config.store.bytes, sizeof self.store.bytes);
	configuration_add(alone, &self);
	alone->addresses[0].peer_address = recovery->peer_address;
	alone->addresses[0].client_address = recovery->client_address;
	alone->follows = follows;
	if (follows == 0)
		alone->predecessors = predecessors;
	if (follows == 0 && replica->node->n_replicas > 1) {
		alone->groups = (uint32_t)replica->node->n_replicas;
		alone->dealt = replica->node->map.dealt;
	}
	return configuration_pack(replica->node, alone);
}

/* The first group's configuration is the founding one of the new incarnation as well: it brings in whoever joins. */
static void recover_begin_incarnation(struct replica *replica, const struct node_recovery *recovery,
				      struct node_bytes predecessors) {
	const struct replica *first = replica->node->replicas[0];
	raft_index index = state_applied(replica->state) + 1, follows = 0;
	struct node_bytes packed, founding;

	if (replica != first)
		follows = members_at(&first->members, UINT64_MAX)->index;
	packed = founding = recover_pack_configuration(replica, recovery, follows, predecessors);
	if (replica != first)
		founding = first->founding;
	state_raise_epoch(replica->state, recovery->epoch);
	if (recovery->token > 0)
		state_raise_tokens(replica->state, recovery->token);
	state_skip(replica->state, index, replica->status.term + 1);
	members_install(&replica->members, index, index, packed);
	free((void *)replica->founding.bytes);
	replica->founding = (struct node_bytes){0};
	replica_keep_founding(replica, founding);
}

static void recover_fill_rows(struct replica *replica, struct node_save *save) {
	size_t n;
	const struct state_row *rows = state_cut_rows(replica->state, &n);
	uint64_t *ids = turn_alloc(&replica->node->turn, n * sizeof *ids);
	struct node_bytes *bytes = turn_alloc(&replica->node->turn, n * sizeof *bytes);

	for (size_t i = 0; i < n; i++) {
		if (!rows[i].record)
			continue;
		ids[save->n_rows] = rows[i].id;
		bytes[save->n_rows++] = (struct node_bytes){.bytes = rows[i].record, .n = rows[i].n};
	}
	save->row_ids = ids;
	save->rows = bytes;
}

static void recover_save(struct replica *replica) {
	struct state_cut *cut = &replica->checkpoint.cut;
	struct node_save *save = turn_save(&replica->node->turn);

	state_cut(replica->state, cut);
	while (!state_copy(replica->state, SIZE_MAX))
		;
	replica->checkpoint.out.header = checkpoint_pack_header(replica, &replica->checkpoint.out.header_bytes);
	*save = (struct node_save){
		.group = replica->group,
		.seq = 1,
		.identity = true,
		.incarnation = replica->node->incarnation,
		.epoch = replica->node->epoch,
		.hard = true,
		.term = cut->term,
		.promise_ms = replica->promise_ms,
		.install = true,
		.base = cut->index,
		.base_term = cut->term,
		.header = replica->checkpoint.out.header,
		.header_bytes = replica->checkpoint.out.header_bytes,
	};
	recover_fill_rows(replica, save);
}

/* A holder whose grant was lost may keep working until its lease ends. An earlier waiting period may still run, too. */
uint32_t node_find_waiting_period(const struct node *node) {
	uint32_t wait_ms = 0;

	for (size_t i = 0; i < node->n_replicas; i++) {
		const struct state *state = node->replicas[i]->state;
		uint32_t ttl_ms = state_longest_ttl_ms(state);

		if (ttl_ms > wait_ms)
			wait_ms = ttl_ms;
		if (state_waiting_period_ms(state) > wait_ms)
			wait_ms = state_waiting_period_ms(state);
		/* A lease has no session before its grant, which the data may lack. */
		if (state_get_group(state)->longest_lease_ms > wait_ms)
			wait_ms = state_get_group(state)->longest_lease_ms;
	}
	return wait_ms;
}

/* A backup can be hours old, so its open sessions say little about the holders since. The sessions that had held a lock
 * before it count too. */
uint32_t node_find_restore_waiting_period(const struct node *node) {
	uint32_t wait_ms = node_find_waiting_period(node);

	for (size_t i = 0; i < node->n_replicas; i++)
		if (state_get_group(node->replicas[i]->state)->longest_holder_ms > wait_ms)
			wait_ms = state_get_group(node->replicas[i]->state)->longest_holder_ms;
	return wait_ms;
}

static void recover_begin_waiting_period(struct node *node, uint32_t wait_ms) {
	struct state *first = node->replicas[0]->state;
	uint64_t token = 0;

	/* Recoveries of single groups in quick succession may have raised the tokens beyond the next epoch. */
	for (size_t i = 0; i < node->n_replicas; i++)
		if (state_get_recovery(first, node->replicas[i]->group)->token > 0)
			token = state_highest_token(first) + GENERATION_TOKEN_GAP;
	for (size_t i = 0; i < node->n_replicas; i++) {
		struct replica *replica = node->replicas[i];

		state_raise_tokens(replica->state, token);
		state_restart_recovery(first, replica->state, generation_of(replica->status.term), wait_ms);
	}
}

int node_recover(struct node *node, const struct node_recovery *recovery, const struct node_save **ret,
		 size_t *ret_n) {
	struct state *states[LIMIT_GROUPS_MAX];
	struct node_bytes predecessors = {0};
	struct raft_clocks epoch = {0};
	int r = node_start(node, &epoch);
	uint32_t wait_ms;

	if (r == 0)
		r = recover_check(node, recovery);
	for (size_t i = 0; r == 0 && i < node->n_replicas; i++) {
		r = recover_apply(node->replicas[i]);
		states[i] = node->replicas[i]->state;
	}
	wait_ms = recovery->end_sessions ? node_find_restore_waiting_period(node) : node_find_waiting_period(node);
	if (r == 0)
		state_reconcile(states, (uint32_t)node->n_replicas, node->map.dealt);
	for (size_t i = 0; r == 0 && recovery->end_sessions && i < node->n_replicas; i++)
		r = recover_end_sessions(node->replicas[i]);
	if (r < 0)
		return r;
	recover_begin_waiting_period(node, wait_ms);
	if (!recovery->drill)
		predecessors = recover_list_predecessors(node);
	node->incarnation = recovery->incarnation;
	node->epoch = recovery->epoch;
	for (size_t i = 0; i < node->n_replicas; i++) {
		recover_begin_incarnation(node->replicas[i], recovery, predecessors);
		recover_save(node->replicas[i]);
	}
	*ret = node->turn.saves;
	*ret_n = node->turn.n_saves;
	return 0;
}

/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/sim/checkers/checker_recovery.h"

#include "api/bytes.h"
#include "api/record.pb-c.h"
#include "lockd/node/log/upgrade.h"
#include "lockd/state/shard/move.h"
#include "tests/sim/environment/single_node.h"
#include "tests/sim/reference_model/model_rule.h"
#include "tests/sim/sim.h"
#include "tests/sim/util/memory.h"

#include <inttypes.h>
#include <lockd/status.h>
#include <stdlib.h>
#include <string.h>

struct recovery {
	struct sim *sim;
	bool is_restore;
	struct state *before[SIM_GROUPS_MAX]; /* the input, replayed without node_recover() */
	struct single_node after;
	uint32_t groups; /* of `after` */
};

static int compare_rows(const void *a, const void *b) {
	uint64_t left = ((const struct disk_row *)a)->id, right = ((const struct disk_row *)b)->id;

	return (left > right) - (left < right);
}

void checker_recovery_store(struct disk *disk, const struct node_save *save) {
	struct disk_checkpoint *checkpoint = &disk->checkpoint;

	disk_turn_to(disk, save->group);
	disk->has_identity = disk->has_hard = true;
	disk->incarnation = save->incarnation;
	disk->epoch = save->epoch;
	disk->hard = (struct node_hard){.group = save->group, .term = save->base_term};
	disk->base = checkpoint->index = save->base;
	disk->base_term = checkpoint->term = save->base_term;
	checkpoint->header = (struct node_bytes){memory_copy(save->header, save->header_bytes), save->header_bytes};
	checkpoint->rows = memory_new((save->n_rows + 1) * sizeof(*checkpoint->rows));
	checkpoint->n = checkpoint->size = save->n_rows;
	for (size_t i = 0; i < save->n_rows; i++)
		checkpoint->rows[i] = (struct disk_row){
			.id = save->row_ids ? save->row_ids[i] : 0,
			.record = {memory_copy(save->rows[i].bytes, save->rows[i].n), save->rows[i].n}};
	if (save->row_ids)
		qsort(checkpoint->rows, checkpoint->n, sizeof(*checkpoint->rows), compare_rows);
}

static int load_checkpoint(struct state *state, const struct disk_checkpoint *checkpoint) {
	Record__Header *header = record__header__unpack(NULL, checkpoint->header.n, checkpoint->header.bytes);
	const struct state_cut cut = {
		.index = header->index,
		.term = header->term,
		.rows = header->rows,
		.hash = {.low = bytes_get_u64(header->hash.data), .high = bytes_get_u64(header->hash.data + 8)},
		.machine_version = header->machine_version,
	};
	state_row_id id;
	int r = 0;

	record__header__free_unpacked(header, NULL);
	for (size_t i = 0; r == 0 && i < checkpoint->n; i++)
		r = state_restore(state, 0, checkpoint->rows[i].record.bytes, checkpoint->rows[i].record.n, &id);
	return r < 0 ? r : state_restored(state, &cut);
}

/* Returns the state at the end of the log of the disk's current group, including entries that are not committed. */
static struct state *replay(const struct sim *sim, const struct disk *disk) {
	struct state *state = state_new(&(struct state_config){
		.group = disk->group, .epoch = disk->epoch, .machine_version_max = UPGRADE_VERSION_MIN + 1});
	int r = disk->checkpoint.header.bytes ? load_checkpoint(state, &disk->checkpoint) : 0;
	const struct state_outcome *outcomes;
	size_t n;

	for (size_t i = 0; r == 0 && i < disk->n; i++) {
		const struct node_entry *entry = &disk->entries[i];

		if (entry->index <= state_applied(state))
			continue;
		if (entry->index == 1 && disk->group <= plan_founded_groups(&sim->plan))
			state_raise_tokens(state, checker_token_first_floor(sim));
		if (entry->type == RAFT_ENTRY_COMMANDS)
			r = state_apply(state, entry->index, entry->term, entry->data, entry->n, &outcomes, &n);
		else
			state_skip(state, entry->index, entry->term);
	}
	if (r < 0)
		verdict_fail(VERDICT_SAFETY, "I15 recovery-refused", "cannot replay group %u: error %d", disk->group,
			     r);
	return state;
}

static uint32_t owner_of(const struct sim *sim, const struct state *state, uint32_t lock) {
	uint32_t group = state_get_place(state, model_slot_of(lock))->group;

	return group > 0 ? group : groups_of_lock(sim, lock);
}

/* Checks that all groups name the same owner and that no other group has the lock. Returns the owner's state. */
static const struct state *check_owner(const struct recovery *recovery, uint32_t lock) {
	uint32_t owner = owner_of(recovery->sim, node_state(recovery->after.node, SIM_GROUP), lock);
	char name[16];
	size_t n = model_name_of(lock, name, sizeof(name));
	struct state_lock found;

	for (uint32_t group = 1; group <= recovery->groups; group++) {
		const struct state *state = node_state(recovery->after.node, group);

		if (owner > recovery->groups || owner_of(recovery->sim, state, lock) != owner)
			verdict_fail(VERDICT_SAFETY, "I15 owners-differ",
				     "of %u groups, group 1 places lock-%u in %u and group %u in %u", recovery->groups,
				     lock, owner, group, owner_of(recovery->sim, state, lock));
		if (!state_get_lock(state, name, n, &found))
			continue;
		if (group != owner)
			verdict_fail(VERDICT_SAFETY, "I15 lock-in-two-groups", "group %u has lock-%u of group %u",
				     group, lock, owner);
		if (recovery->is_restore && found.grants + found.waiting > 0)
			verdict_fail(VERDICT_SAFETY, "I15 session-restored", "lock-%u has a holder or a waiter", lock);
	}
	return node_state(recovery->after.node, owner);
}

/* A restore ends all sessions, so it keeps only cooldowns. */
static void expect_grant(const struct recovery *recovery, const struct state *owner, const void *name, size_t n,
			 uint64_t token) {
	struct state_grant grant = {0};

	if (recovery->is_restore)
		return;
	recovery->sim->totals.recovered_grants++;
	while (state_next_grant(owner, name, n, grant.session, grant.sequence, &grant)) {
		if (grant.token == token)
			return;
	}
	verdict_fail(VERDICT_SAFETY, "I15 lost-in-recovery", "the grant of %.*s with token %" PRIu64 " is missing",
		     (int)n, (const char *)name, token);
}

static void expect_cooldown(const struct state *owner, const void *name, size_t n) {
	struct state_lock lock;

	if (!state_get_lock(owner, name, n, &lock) || lock.rest.rest_ms == 0)
		verdict_fail(VERDICT_SAFETY, "I15 lost-in-recovery", "the cooldown of %.*s is missing", (int)n,
			     (const char *)name);
}

static void expect_rows(const struct recovery *recovery, const struct state *owner, const struct state *before,
			uint32_t lock) {
	char name[16];
	size_t n = model_name_of(lock, name, sizeof(name));
	struct state_grant grant = {0};
	struct state_seat waiter;
	struct state_lock found;

	if (state_get_lock(before, name, n, &found) && found.rest.rest_ms > 0)
		expect_cooldown(owner, name, n);
	while (state_next_grant(before, name, n, grant.session, grant.sequence, &grant)) {
		/* An incomplete multi-lock request is cancelled if one of its other slots has left the group. */
		if (!state_next_seat_of(before, grant.session, grant.sequence - 1, &waiter) ||
		    waiter.sequence != grant.sequence)
			expect_grant(recovery, owner, name, n, grant.token);
	}
}

static void expect_chunks(const struct recovery *recovery, const struct state *owner, const struct state *source) {
	uint8_t *payload = memory_new((size_t)state_count_move_chunks(source) * LIMIT_PARCEL_BYTES);
	size_t n = 0;

	for (uint32_t i = 0; i < state_count_move_chunks(source); i++) {
		struct state_text data = state_get_move_chunk(source, i)->data;

		memcpy(payload + n, data.bytes, data.n);
		n += data.n;
	}
	for (const uint8_t *at = payload; at < payload + n; at += 4 + bytes_get_u32(at)) {
		Record__Record *record = record__record__unpack(NULL, bytes_get_u32(at), at + 4);
		const Record__Lock *grant = record->row_case == RECORD__RECORD__ROW_LOCK ? record->lock : NULL;

		if (record->row_case == RECORD__RECORD__ROW_SHARE)
			grant = record->share->lock;
		if (grant)
			expect_grant(recovery, owner, grant->name.data, grant->name.len, grant->token);
		if (record->row_case == RECORD__RECORD__ROW_REST)
			expect_cooldown(owner, record->rest->name.data, record->rest->name.len);
		record__record__free_unpacked(record, NULL);
	}
	free(payload);
}

/* The newest generation of the slot must survive, whether the input has it as rows or as chunks. Returns false if the
 * input has neither: its replica of the target is from before the import, and that of the source has no chunks. */
static bool check_lock(const struct recovery *recovery, uint32_t lock) {
	const struct state *owner = check_owner(recovery, lock), *source = NULL;
	uint32_t slot = model_slot_of(lock), newest = 0;

	checker_token_recovered(recovery->sim, owner, slot);
	for (uint32_t i = 0; i < SIM_GROUPS_MAX; i++) {
		if (recovery->before[i] && state_get_place(recovery->before[i], slot)->stay > newest)
			newest = state_get_place(recovery->before[i], slot)->stay;
	}
	for (uint32_t group = 1; group <= SIM_GROUPS_MAX; group++) {
		const struct state *state = recovery->before[group - 1];

		if (!state || state_get_place(state, slot)->stay < newest)
			continue;
		if (owner_of(recovery->sim, state, lock) == group) {
			expect_rows(recovery, owner, state, lock);
			return true;
		}
		if (state_count_move_chunks(state) > 0 && state_get_move_chunk(state, 0)->move == newest)
			source = state;
	}
	if (source)
		expect_chunks(recovery, owner, source);
	recovery->sim->totals.recovered_from_chunks += source != NULL;
	recovery->sim->totals.recovered_empty += source == NULL;
	return source != NULL;
}

/* No move may remain open, and no group may mistake the next move's number for a late duplicate. */
static void check_moves(const struct recovery *recovery) {
	uint32_t number = state_get_moves(node_state(recovery->after.node, SIM_GROUP))->number;
	struct state_move open;

	for (uint32_t group = 1; group <= recovery->groups; group++) {
		const struct state *state = node_state(recovery->after.node, group);
		const struct state_moves *moves = state_get_moves(state);

		if (state_get_open_move(state, 0, &open) || state_count_move_chunks(state) > 0 ||
		    moves->done > number || moves->prepared > number)
			verdict_fail(VERDICT_SAFETY, "I15 move-left-over",
				     "group %u has %u chunks and is at move %u; the controller is at %u", group,
				     state_count_move_chunks(state), moves->done, number);
	}
}

/* The recovered cluster must be able to move a slot. */
static void check_progress(struct recovery *recovery) {
	struct sim *sim = recovery->sim;
	uint32_t lock = (uint32_t)(sim->now % SIM_LOCKS_MAX);
	uint32_t to = owner_of(sim, node_state(recovery->after.node, SIM_GROUP), lock) % recovery->groups + 1;
	int status;

	if (recovery->groups == 1)
		return;
	status = single_node_move(&recovery->after, model_principal_of(sim, CALLER_MOVER), model_slot_of(lock), to);
	if (status == LOCKD_DENIED)
		return;
	if (status != LOCKD_OK)
		verdict_fail(VERDICT_LIVENESS, "I15 stuck-after-recovery", "moving lock-%u to group %u: %s", lock, to,
			     lockd_status_name(status));
	sim->totals.moves_after_recovery++;
}

/* The restarted node must know which cluster it has replaced. A drill replaces none. */
static void check_predecessor(const struct recovery *recovery, const struct node_recovery *change,
			      const struct node_uuid *before) {
	if (node_replaces(recovery->after.node, before) == change->drill)
		verdict_fail(VERDICT_SAFETY, "I15 wrong-predecessor", "%s",
			     change->drill ? "a drill replaces the old cluster" : "the old cluster is not recorded");
	if (node_replaces(recovery->after.node, &change->incarnation))
		verdict_fail(VERDICT_SAFETY, "I15 wrong-predecessor", "the new cluster replaces itself");
}

static void recover(struct recovery *recovery, uint32_t id, const struct disk *input) {
	struct sim *sim = recovery->sim;
	const struct node_config config = {.node = id,
					   .store = sim_host(sim, id)->store,
					   .timing = sim->plan.timing,
					   .version = "recovered",
					   .machine_version_max = host_latest_version(sim)};
	const struct node_recovery change = {
		.incarnation = {.bytes = "recovered"},
		.epoch = sim->epoch + 1,
		.token = checker_token_next_floor(sim, sim->epoch + 1),
		.peer_address = "recovered:7001",
		.client_address = "recovered:7000",
		.end_sessions = recovery->is_restore,
		.drill = (sim->totals.recoveries + sim->totals.restores) % 3 == 0,
	};
	struct disk output = {.group = SIM_GROUP};
	const struct node_save *saves;
	struct node *node;
	size_t n;

	if (node_new(&config, &node) < 0)
		abort();
	disk_restore(input, node);
	if (node_recover(node, &change, &saves, &n) < 0)
		verdict_fail(VERDICT_SAFETY, "I15 recovery-refused", "n%u: %s", id, node_error(node));
	for (size_t i = 0; i < n; i++)
		checker_recovery_store(&output, &saves[i]);
	(void)node_free(node);
	recovery->groups = (uint32_t)n;
	single_node_start(&recovery->after, &config, &output);
	disk_deinit(&output);
	check_predecessor(recovery, &change, &input->incarnation);
}

/* `required` has a bit for each lock whose slot must be in the input. */
static void check(struct recovery *recovery, uint32_t id, const struct disk *input, uint32_t required) {
	struct totals *totals = &recovery->sim->totals;
	struct disk view = *input;
	struct state_move open;

	for (uint32_t group = 1; group <= SIM_GROUPS_MAX; group++) {
		disk_turn_to(&view, group);
		if (group == SIM_GROUP || view.has_hard)
			recovery->before[group - 1] = replay(recovery->sim, &view);
	}
	if (state_get_open_move(recovery->before[0], 0, &open))
		++*(recovery->is_restore ? &totals->restores_in_moves : &totals->recoveries_in_moves);
	recover(recovery, id, input);
	check_moves(recovery);
	for (uint32_t lock = 0; lock < SIM_LOCKS_MAX; lock++) {
		if (!check_lock(recovery, lock) && (required >> lock & 1))
			verdict_fail(VERDICT_SAFETY, "I15 backup-lacks-slot",
				     "no group in the backup has the slot of lock-%u", lock);
	}
	check_progress(recovery);
	(void)node_free(recovery->after.node);
	for (uint32_t i = 0; i < SIM_GROUPS_MAX; i++)
		(void)state_free(recovery->before[i]);
}

void checker_recovery_force(struct sim *sim, uint32_t node) {
	struct disk view = *sim_disk(sim, node);

	disk_turn_to(&view, SIM_GROUP);
	if (!view.has_identity || disk_last(&view) == 0)
		return;
	TRACE("a copy of n%u is recovered by force", node);
	sim->totals.recoveries++;
	check(&(struct recovery){.sim = sim}, node, &view, 0);
}

void checker_recovery_restore(struct sim *sim, const struct disk *backup, uint32_t unmoved) {
	TRACE("the backup is restored");
	sim->totals.restores++;
	check(&(struct recovery){.sim = sim, .is_restore = true}, 1, backup, unmoved);
}

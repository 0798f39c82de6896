/* SPDX-License-Identifier: Apache-2.0 */
/* Reconciles the groups of a node or a backup. They can be from different points in time, so a slot can be in two
 * groups or in none. The highest slot generation determines the owner. Stale data in other groups is dropped, and
 * exported chunks are imported. */
#include "lockd/state/alloc/memory.h"
#include "lockd/state/machine.h"

#include <lockd/status.h>

static bool reconcile_is_outdated(const struct state *state, const struct state_place *latest, struct state_text name) {
	uint32_t slot = slot_of_name(name.bytes, name.n);

	return state_get_place(state, slot)->stay < latest[slot].stay;
}

/* The following changes count as a separate log entry. */
static void reconcile_begin_entry(struct state *state) {
	state_skip(state, state->index + 1, state->term);
	outcome_reset(&state->outcomes);
	state->revision = state->index << 16 | 0xffff;
	state->ending = STATE_RELEASED;
	state->budget = UINT32_MAX;
}

/* Drops the state of slots that have a later generation elsewhere. Waiters that need such a slot are removed first, so
 * that none of its locks is granted again. */
static void reconcile_end_outdated(struct state *state, const struct state_place *latest) {
	struct state_seat found = {0};
	struct session *guest;
	struct lock *lock, *next;

	reconcile_begin_entry(state);
	while (state_next_seat(state, found.enqueued, &found)) {
		struct seat *seat = seat_find(session_find(state, found.session), found.sequence);
		bool outdated = reconcile_is_outdated(state, latest, found.name);

		for (struct grant *grant = grant_find(seat->session, seat->sequence); grant; grant = grant_next(grant))
			outdated = outdated || reconcile_is_outdated(state, latest, lock_name(grant_lock(grant)));
		for (uint32_t i = seat->claim ? seat->claim->next : 0; seat->claim && i < seat->claim->n; i++)
			outdated = outdated || reconcile_is_outdated(state, latest, seat->claim->parts[i].name);
		if (outdated)
			take_fail(state, seat, LOCKD_CANCELLED);
		lock_review(state);
	}
	RB_FOREACH_SAFE (lock, lock_names, &state->locks, next)
		if (reconcile_is_outdated(state, latest, lock_name(lock)))
			lock_vanish(state, lock);
	for (uint32_t slot = 0; slot < LIMIT_SLOTS; slot++)
		while (state_get_place(state, slot)->stay < latest[slot].stay &&
		       (guest = guest_next(state, slot, NULL)))
			session_end_now(state, guest);
}

/* An added group owns no slots until it has received the access rules. */
static bool reconcile_serves(struct state *const *groups, uint32_t n, uint32_t dealt, uint32_t group) {
	return group <= n && (group <= dealt || groups[group - 1]->moves.moves.done > 0);
}

/* Fills `latest` with each slot's newest owner. Returns the highest move number that any group has recorded. */
static uint32_t reconcile_find_latest(struct state *const *groups, uint32_t n, uint32_t dealt,
				      struct state_place *latest) {
	uint32_t last = groups[0]->moves.moves.number;

	for (uint32_t i = 0; i < n; i++) {
		if (groups[i]->moves.moves.done > last)
			last = groups[i]->moves.moves.done;
		if (groups[i]->moves.moves.prepared > last)
			last = groups[i]->moves.moves.prepared;
		for (uint32_t slot = 0; slot < LIMIT_SLOTS; slot++) {
			const struct state_place *place = state_get_place(groups[i], slot);

			if (place->stay <= latest[slot].stay)
				continue;
			latest[slot].stay = place->stay;
			latest[slot].group = reconcile_serves(groups, n, dealt, place->group) ? place->group : 1;
		}
	}
	return last;
}

static void reconcile_deliver(struct state *const *groups, struct state *carrier, const struct state_place *latest) {
	const struct state_parcel *label =
		state_count_move_chunks(carrier) > 0 ? state_get_move_chunk(carrier, 0) : NULL;

	if (label && label->to != carrier->config.group && label->slot < LIMIT_SLOTS &&
	    label->move == latest[label->slot].stay) {
		struct state *target = groups[latest[label->slot].group - 1];
		const struct state_place *place = state_get_place(target, label->slot);

		reconcile_begin_entry(target);
		if ((place->stay < label->move || place->group != target->config.group) && !state_is_overfull(target))
			(void)arrival_run(target, carrier);
	}
	parcels_remove(carrier);
}

static void reconcile_write(struct state *state, const struct state_place *latest) {
	for (uint32_t slot = 0; slot < LIMIT_SLOTS; slot++)
		if (latest[slot].stay > 0 || state_get_place(state, slot)->aim > 0)
			*counter_change_place(state, slot) = latest[slot];
	/* All groups start from the bootstrap entry of the new cluster, so none of them counts as added. */
	for (uint32_t group = 1; group <= LIMIT_GROUPS_MAX; group++) {
		if (state->added[group])
			row_remove(state, &state->added[group]->row);
		free(state->added[group]);
		state->added[group] = NULL;
	}
}

/* A group may have copied changes that this state of group 1 lacks. It must accept group 1's next ones nevertheless. */
static void reconcile_sync(const struct state *first, struct state *group) {
	if (group->group.values.rules_version > first->group.values.rules_version)
		group_change(group)->rules_version = 0;
	if (group->group.values.terminations > first->group.values.terminations)
		group_change(group)->terminations = first->group.values.terminations;
}

void state_reconcile(struct state *const *groups, uint32_t n, uint32_t dealt) {
	struct state_place *latest = memory_new(LIMIT_SLOTS * sizeof(*latest));
	uint32_t last = reconcile_find_latest(groups, n, dealt, latest);

	for (uint32_t i = 0; i < n && last > 0; i++)
		reconcile_end_outdated(groups[i], latest);
	for (uint32_t i = 0; i < n; i++)
		reconcile_deliver(groups, groups[i], latest);
	for (uint32_t i = 0; i < n; i++) {
		reconcile_write(groups[i], latest);
		reconcile_sync(groups[0], groups[i]);
		if (last == 0)
			continue;
		if (groups[i]->version < STATE_MACHINE_VERSION_MOVES)
			groups[i]->version = STATE_MACHINE_VERSION_MOVES;
		if (reconcile_serves(groups, n, dealt, i + 1))
			*moves_change(groups[i]) = (struct state_moves){.done = last, .number = i == 0 ? last : 0};
	}
	free(latest);
}

/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/sim/reference_model/model_slot_contents.h"

#include "api/slot.h"
#include "tests/sim/reference_model/model_lease.h"
#include "tests/sim/reference_model/model_lock.h"
#include "tests/sim/reference_model/model_rule.h"
#include "tests/sim/sim.h"
#include "tests/sim/util/memory.h"

#include <stdlib.h>

bool model_holds_or_waits(const struct model *model, uint32_t locks, const struct model_session *session) {
	bool found = false;

	for (uint32_t l = 0; l < SIM_LOCKS_MAX; l++) {
		const struct model_lock *lock = &model->locks[l];

		for (size_t i = 0; i < lock->n_grants && (locks >> l & 1); i++)
			found = found || lock->grants[i].session == session;
		for (size_t i = 0; i < lock->n_queue && (locks >> l & 1); i++)
			found = found || lock->queue[i].session == session;
	}
	return found;
}

/* Whether a request that holds or waits for `lock` includes locks both inside and outside the mask `locks`. */
static bool would_tear(const struct model *model, const struct model_lock *lock, uint32_t locks) {
	for (size_t i = 0; i < lock->n_grants; i++) {
		uint32_t held = 0;

		for (uint32_t l = 0; l < SIM_LOCKS_MAX; l++)
			held |= model_grant_of(&model->locks[l], lock->grants[i].session, lock->grants[i].sequence)
					? 1U << l
					: 0;
		if ((held & locks) && (held & ~locks))
			return true;
	}
	for (size_t i = 0; i < lock->n_queue; i++) {
		uint32_t wanted = 0;

		for (uint32_t k = 0; k < lock->queue[i].n_wants; k++)
			wanted |= 1U << lock->queue[i].wants[k].lock;
		if ((wanted & locks) && (wanted & ~locks))
			return true;
	}
	return false;
}

/* The sessions of checkers/majority.c are not marked, like those that an old log can contain. */
static bool follows_moves(const struct model_session *session) {
	return slot_nonce_is_marked(session->nonce) || model_is_lease(session);
}

bool model_slot_contents_is_bound(struct sim *sim, const struct model_move *move) {
	const struct model *model = &sim->model;
	uint32_t locks = model_locks_in(move->slot);

	for (size_t i = 0; i < model->n_sessions; i++) {
		if (!follows_moves(model->sessions[i]) && model_holds_or_waits(model, locks, model->sessions[i]))
			return true;
	}
	for (uint32_t l = 0; l < SIM_LOCKS_MAX; l++) {
		for (size_t i = 0; (locks >> l & 1) && i < model->locks[l].n_grants; i++) {
			const struct model_session *holder = model->locks[l].grants[i].session;

			if (holder->predecessor > 0 && !holder->detached)
				return true;
		}
		if (would_tear(model, &model->locks[l], locks)) {
			sim->totals.declined_by_request++;
			return true;
		}
	}
	return false;
}

/* Exports a session that has state in the slot. An already migrated session moves entirely, and any other session is
 * copied. No migrated session of this slot remains in the source. */
static void load_session(struct sim *sim, struct model_move *move, struct model_session *session, uint32_t locks) {
	struct model_session guest = *session;
	uint32_t slot = move->slot, results = 0;

	if (!session->live || !follows_moves(session) || (guest.guest.is && guest.guest.slot != slot))
		return;
	guest.results = memory_new(guest.results_size * sizeof(*guest.results));
	for (uint64_t i = model_first_stored(session); i < session->results_size; i++) {
		if (model_stores(session, i) && (guest.guest.is || session->results[i].slot == slot)) {
			guest.results[i] = session->results[i];
			results++;
		}
	}
	session->live = !guest.guest.is;
	if (results == 0 && !model_holds_or_waits(&sim->model, locks, session)) {
		free(guest.results);
		return;
	}
	if (guest.guest.is) {
		sim->totals.guests_moved_on++;
		sim->totals.named_leases_moved += model_is_lease(session);
	} else {
		sim->totals.guests++;
		guest.guest = (struct model_guest){true, slot, sim->model.locks[__builtin_ctz(locks)].place.stay};
		guest.split = false;
		if (sim->group == SIM_GROUP && !guest.parent)
			guest.parent = session->id;
		session->split = true;
	}
	sim->totals.moved_results += results;
	model_add_session(&move->cargo, memory_copy(&guest, sizeof(guest)));
}

/* Swaps the group's lock with the one in `cargo`. The change history for observers stays with the group. */
static void exchange(struct sim *sim, struct model_move *move, uint32_t l) {
	struct model_lock *lock = &sim->model.locks[l], *other = &move->cargo.locks[l], was = *lock;

	*lock = *other;
	*other = was;
	other->changes = NULL;
	lock->place = (struct model_place){move->to, move->number};
	lock->holder = NULL;
	lock->token = 0;
	lock->changes_size = was.changes_size;
	lock->n_changes = was.n_changes + 1;
	lock->changes = memory_fit(was.changes, &lock->changes_size, lock->n_changes, sizeof(*lock->changes));
	lock->changes[was.n_changes] =
		(struct model_change){.revision = sim->model.revision, .away = move->to != sim->group};
}

static void load_lock(struct sim *sim, struct model_move *move, uint32_t l) {
	struct model *cargo = &move->cargo;
	struct model_lock *lock = &cargo->locks[l];

	exchange(sim, move, l);
	sim->moves.places[l] = sim->model.locks[l].place;
	sim->moves.visited[l] |= 1U << sim->group;
	for (size_t i = 0; i < lock->n_grants; i++) {
		lock->grants[i].session = model_find(cargo, lock->grants[i].session->id);
		sim->totals.moved_shared += lock->grants[i].terms.of > 0;
		sim->totals.moved_kept += lock->grants[i].terms.keep;
	}
	for (size_t i = 0; i < lock->n_queue; i++) {
		struct model_seat *seat = &lock->queue[i];

		*model_result(seat->session, seat->sequence) = (struct model_result){0};
		seat->session = model_find(cargo, seat->session->id);
	}
	sim->totals.moved_grants += lock->n_grants;
	sim->totals.moved_seats += lock->n_queue;
	sim->totals.moved_rests += lock->rest_began > 0;
}

void model_slot_contents_load(struct sim *sim, struct model_move *move) {
	uint32_t locks = model_locks_in(move->slot);

	model_init(&move->cargo, sim->epoch);
	if (move->slot == LIMIT_SLOTS)
		move->cargo.rules = memory_copy(model_rules(&sim->model), sizeof(struct model_rules));
	if (!locks)
		return;
	sim->totals.moves_back += sim->moves.visited[__builtin_ctz(locks)] >> move->to & 1;
	move->cargo.counters[move->slot] = sim->model.counters[move->slot];
	for (size_t i = 0; i < sim->model.n_sessions; i++)
		load_session(sim, move, sim->model.sessions[i], locks);
	for (uint32_t l = 0; l < SIM_LOCKS_MAX; l++) {
		if (locks >> l & 1)
			load_lock(sim, move, l);
	}
}

static int compare_arrivals(const void *left, const void *right) {
	const struct model_seat *const *a = left, *const *b = right;

	return ((*a)->enqueued > (*b)->enqueued) - ((*a)->enqueued < (*b)->enqueued);
}

/* Renumbers the waiters of all queues in order of arrival, which differs from queue order after a switchover. */
static void number_seats(struct sim *sim, struct model *cargo, uint64_t next) {
	struct model_seat **waiters = NULL;
	size_t n = 0, size = 0;

	for (uint32_t l = 0; l < SIM_LOCKS_MAX; l++) {
		for (size_t i = 0; i < cargo->locks[l].n_queue; i++) {
			waiters = memory_fit(waiters, &size, n + 1, sizeof(struct model_seat *));
			waiters[n++] = &cargo->locks[l].queue[i];
		}
	}
	if (n > 0)
		qsort(waiters, n, sizeof(struct model_seat *), compare_arrivals);
	for (size_t i = 0; i < n; i++) {
		waiters[i]->enqueued = next + i;
		sim->totals.switchovers_moved += waiters[i]->preferred;
	}
	free(waiters);
}

void model_slot_contents_unload(struct sim *sim, struct model_move *move) {
	struct model *model = &sim->model, *cargo = &move->cargo;
	uint64_t first = model->applied << 16 | LIMIT_COMMANDS_PER_ENTRY_MAX;

	if (cargo->rules && model_rules(model)->version == 0) {
		cargo->rules->version = 0;
		cargo->rules->revision = model->revision;
		model->rules = memory_fit(model->rules, &model->rules_size, model->n_rules + 1, sizeof(*model->rules));
		model->rules[model->n_rules++] = *cargo->rules;
	}
	for (size_t i = 0; i < cargo->n_sessions; i++) {
		cargo->sessions[i]->id = first + i;
		cargo->sessions[i]->id_is_known = false;
		sim->totals.guests_marked += cargo->sessions[i]->marks > 0;
		model_add_session(model, cargo->sessions[i]);
		checker_session_arrived(sim, cargo->sessions[i]);
	}
	cargo->n_sessions = 0;
	number_seats(sim, cargo, first);
	for (uint32_t l = 0; l < SIM_LOCKS_MAX; l++) {
		struct model_lock *lock = &model->locks[l];

		if (model_slot_of(l) != move->slot)
			continue;
		exchange(sim, move, l);
		model->counters[move->slot] = cargo->counters[move->slot];
		for (size_t i = 0; i < lock->n_grants; i++)
			lock->grants[i].granted = model->revision;
		if (lock->rest_began)
			lock->rest_began = model->revision;
	}
	model_deinit(cargo);
}

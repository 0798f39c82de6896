/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/sim/reference_model/model_lock.h"

#include "tests/sim/reference_model/model_rule.h"
#include "tests/sim/sim.h"
#include "tests/sim/util/memory.h"

#include <assert.h>
#include <lockd/status.h>
#include <stdlib.h>
#include <string.h>

void model_answer(struct model *model, struct model_result *result, int status, uint64_t token) {
	assert(result->n < MODEL_ANSWERS_MAX);
	result->known = true;
	result->answers[result->n++] = (struct model_answer){status, token, model->revision};
}

/* Sets the result of a waiter's request. It replaces an answer given earlier in the same command. */
static void resolve(struct model *model, const struct model_seat *seat, int status, uint64_t token) {
	struct model_result *result = model_result(seat->session, seat->sequence);
	if (result->n > 0 && result->answers[result->n - 1].revision == model->revision)
		result->n--;
	model_answer(model, result, status, token);
}

/* ---- Grants -------------------------------------------------------------------------------------------------------- */

const struct model_grant *model_grant_of(const struct model_lock *lock, const struct model_session *session,
					 uint64_t sequence) {
	for (size_t i = 0; i < lock->n_grants; i++) {
		if (lock->grants[i].session == session && lock->grants[i].sequence == sequence)
			return &lock->grants[i];
	}
	return NULL;
}

static bool fits(const struct model_lock *lock, uint32_t permits, uint32_t of) {
	uint64_t taken = 0;
	if (lock->rest_began)
		return false;
	for (size_t i = 0; i < lock->n_grants; i++) {
		if (lock->grants[i].terms.of != of)
			return false;
		taken += lock->grants[i].terms.permits;
	}
	return lock->n_grants == 0 || (of > 0 && taken + permits <= of);
}

bool model_lock_waits(const struct model_lock *lock, const struct model_want *want) {
	return lock->n_queue > 0 || !fits(lock, want->permits, want->of);
}

static uint64_t draw(struct sim *sim, uint32_t at, uint32_t n) {
	uint64_t *counter = &sim->model.counters[model_slot_of(at)];
	uint64_t step = sim->model.version >= STATE_MACHINE_VERSION_CLOSED ? 1024 : 1, token = *counter + step;

	if (token % step != 0)
		token += step - token % step;
	*counter = token + n - 1;
	checker_token_issued(sim, model_slot_of(at), token, n);
	return token;
}

static void grant(struct sim *sim, const struct model_seat *seat) {
	struct model *model = &sim->model;
	const struct model_want *want = &seat->wants[seat->at];
	struct model_lock *lock = &model->locks[want->lock];
	struct model_grant *new;

	lock->grants = memory_fit(lock->grants, &lock->grants_size, lock->n_grants + 1, sizeof(*lock->grants));
	new = &lock->grants[lock->n_grants];
	*new = (struct model_grant){
		.session = seat->session, .sequence = seat->sequence, .granted = model->revision, .terms = seat->terms};
	new->value = seat->value;
	new->to_evicted = seat->session->evicted;
	new->terms.permits = want->permits;
	new->terms.of = want->of;
	if (want->of == UINT32_MAX && lock->n_grants > 0)
		new->token = lock->grants[0].token;
	else
		new->token = draw(sim, want->lock, seat->terms.keep ? LIMIT_TOKENS_PER_KEEP : 1);
	lock->n_grants++;
	model_note_record(model, want->lock, new, false);
	library_note_grant(sim, want->lock);
	sim->totals.grants++;
	sim->totals.grants_shared += want->of > 0;
}

/* ---- Granting to waiters ---------------------------------------------------------------------------------------- */

static void disturb(struct model *model, uint32_t lock) {
	model->disturbed =
		memory_fit(model->disturbed, &model->disturbed_size, model->n_disturbed + 1, sizeof(*model->disturbed));
	model->disturbed[model->n_disturbed++] = lock;
}

static void rest(struct sim *sim, uint32_t at, uint32_t rest_ms);

/* Releases the grant of lock `at` to this request of the session, if there is one. */
static void let_go(struct sim *sim, uint32_t at, const struct model_session *session, uint64_t sequence,
		   uint32_t rest_ms) {
	struct model_lock *lock = &sim->model.locks[at];
	for (size_t i = 0; i < lock->n_grants; i++) {
		if (lock->grants[i].session != session || lock->grants[i].sequence != sequence)
			continue;
		model_note_record(&sim->model, at, &lock->grants[i], true);
		lock->grants[i] = lock->grants[--lock->n_grants];
		if (rest_ms > 0)
			rest(sim, at, rest_ms);
		disturb(&sim->model, at);
		return;
	}
}

/* Releases the request's locks in name order, and serves the waiters after each release. */
static void let_go_all(struct sim *sim, const struct model_session *session, uint64_t sequence, uint32_t rest_ms) {
	for (uint32_t l = 0; l < SIM_LOCKS_MAX; l++) {
		let_go(sim, l, session, sequence, rest_ms);
		model_settle_disturbed(sim);
	}
}

/* Releases all locks that a failed request had acquired, without serving the waiters in between. */
static void abandon(struct sim *sim, const struct model_session *session, uint64_t sequence) {
	for (uint32_t l = 0; l < SIM_LOCKS_MAX; l++)
		let_go(sim, l, session, sequence, 0);
}

static struct model_seat take_seat(struct model *model, uint32_t at, size_t i) {
	struct model_lock *lock = &model->locks[at];
	struct model_seat seat = lock->queue[i];
	lock->n_queue--;
	memmove(lock->queue + i, lock->queue + i + 1, (lock->n_queue - i) * sizeof(*lock->queue));
	if (lock->n_grants == 0 || lock->grants[0].terms.of > 0)
		disturb(model, at);
	return seat;
}

static void leave(struct sim *sim, uint32_t at, size_t i, int status) {
	struct model_seat seat = take_seat(&sim->model, at, i);
	if (status == LOCKD_CANCELLED || status == LOCKD_SESSION_EXPIRED)
		library_note_withdrawal(sim, &seat);
	resolve(&sim->model, &seat, status, 0);
	abandon(sim, seat.session, seat.sequence);
}

static void fail(struct sim *sim, uint32_t at, size_t i, int status) {
	leave(sim, at, i, status);
	model_settle_disturbed(sim);
}

/* Whether waiting for the lock would deadlock: follows the wait-for graph from its holders back to the session. */
static bool closes_circle(const struct model *model, uint32_t at, const struct model_session *session) {
	const struct model_session *reached[256];
	size_t n = 0;
	uint32_t locks = 1u << at, seen = 0;

	while (locks & ~seen) {
		uint32_t l = 0;
		while (!((locks & ~seen) >> l & 1))
			l++;
		seen |= 1u << l;
		for (size_t g = 0; g < model->locks[l].n_grants; g++) {
			assert(n < sizeof(reached) / sizeof(*reached));
			reached[n++] = model->locks[l].grants[g].session;
		}
		for (uint32_t w = 0; w < SIM_LOCKS_MAX; w++) {
			for (size_t q = 0; q < model->locks[w].n_queue; q++) {
				for (size_t r = 0; r < n; r++)
					locks |= model->locks[w].queue[q].session == reached[r] ? 1u << w : 0;
			}
		}
	}
	for (size_t r = 0; r < n; r++) {
		if (reached[r] == session)
			return true;
	}
	return false;
}

/* Inserts the waiter into the queue of the next lock that it needs, in order of `enqueued`. */
static void arrive(struct sim *sim, struct model_seat seat) {
	struct model *model = &sim->model;
	const struct model_want *want = &seat.wants[seat.at];
	struct model_lock *lock = &model->locks[want->lock];
	size_t i = 0;
	bool waits;

	lock->queue = memory_fit(lock->queue, &lock->queue_size, lock->n_queue + 1, sizeof(*lock->queue));
	while (i < lock->n_queue && (lock->queue[i].preferred || lock->queue[i].enqueued < seat.enqueued))
		i++;
	memmove(lock->queue + i + 1, lock->queue + i, (lock->n_queue - i) * sizeof(*lock->queue));
	lock->queue[i] = seat;
	lock->n_queue++;
	waits = i > 0 || !fits(lock, want->permits, want->of);
	if (waits && seat.decline_rest && lock->rest_began)
		fail(sim, want->lock, i, LOCKD_RESTING);
	else if (waits && seat.decline_circle && closes_circle(model, want->lock, seat.session))
		fail(sim, want->lock, i, LOCKD_DEADLOCK);
	else
		disturb(model, want->lock);
}

static uint64_t first_token(const struct model *model, const struct model_seat *seat) {
	return model_grant_of(&model->locks[seat->wants[0].lock], seat->session, seat->sequence)->token;
}

static void start_max_hold(struct sim *sim, const struct model_session *session, uint64_t sequence) {
	for (uint32_t l = 0; l < SIM_LOCKS_MAX; l++) {
		struct model_grant *held =
			(struct model_grant *)model_grant_of(&sim->model.locks[l], session, sequence);
		if (!held)
			continue;
		held->terms.staged = false;
		held->complete_at = sim->now;
	}
}

static void let_in(struct sim *sim, uint32_t at) {
	struct model *model = &sim->model;
	struct model_lock *lock = &model->locks[at];

	while (lock->n_queue > 0 && fits(lock, lock->queue[0].wants[lock->queue[0].at].permits,
					 lock->queue[0].wants[lock->queue[0].at].of)) {
		struct model_seat seat = lock->queue[0];
		if (!model_may_lock(model, &seat)) {
			sim->totals.turned_away++;
			fail(sim, at, 0, LOCKD_DENIED);
			continue;
		}
		lock->n_queue--;
		memmove(lock->queue, lock->queue + 1, lock->n_queue * sizeof(*lock->queue));
		grant(sim, &seat);
		if (++seat.at < seat.n_wants) {
			arrive(sim, seat);
			continue;
		}
		if (!seat.terms.staged)
			start_max_hold(sim, seat.session, seat.sequence);
		sim->totals.waits += seat.enqueued != model->revision;
		sim->totals.grants_of_many += seat.n_wants > 1;
		sim->totals.switchovers_granted += seat.preferred;
		resolve(model, &seat, LOCKD_OK, first_token(model, &seat));
	}
}

void model_settle_disturbed(struct sim *sim) {
	struct model *model = &sim->model;
	if (model->settling)
		return;
	model->settling = true;
	for (size_t i = 0; i < model->n_disturbed; i++)
		let_in(sim, model->disturbed[i]);
	model->n_disturbed = 0;
	model->settling = false;
}

/* ---- Cooldowns -------------------------------------------------------------------------------------------------- */

static void rest(struct sim *sim, uint32_t at, uint32_t rest_ms) {
	struct model_lock *lock = &sim->model.locks[at];
	sim_usec until = sim->now + (sim_usec)rest_ms * 1000 * 1000000 / (1000000 + sim->plan.drift_ppm_real);
	bool extends = lock->rest_began != 0;

	lock->rest_began = sim->model.revision;
	if (!extends || until > lock->rest_until)
		lock->rest_until = until;
	if (!extends || rest_ms > lock->rest_ms)
		lock->rest_ms = rest_ms;
	lock->sixteenths = 0;
	sim->totals.rests++;
	for (size_t i = 0; i < lock->n_queue;) {
		if (lock->queue[i].decline_rest)
			fail(sim, at, i, LOCKD_RESTING);
		else
			i++;
	}
}

static void wake(struct sim *sim, uint32_t at) {
	sim->model.locks[at].rest_began = 0;
	disturb(&sim->model, at);
}

void model_rested(struct sim *sim, const Command__Rested *rested) {
	uint32_t at = model_lock_of(rested->name.data, rested->name.len);
	struct model_lock *lock = &sim->model.locks[at];
	if (lock->rest_began == 0 || lock->rest_began != rested->began || rested->sixteenths <= lock->sixteenths)
		return;
	lock->sixteenths = rested->sixteenths;
	if (lock->sixteenths < 16)
		return;
	if (sim->now < lock->rest_until)
		verdict_fail(VERDICT_SAFETY, "P14 rested-early",
			     "lock-%u rests for %u ms, and is woken %.3f s before that", at, lock->rest_ms,
			     (double)(lock->rest_until - sim->now) / 1e6);
	wake(sim, at);
}

/* ---- Requests ------------------------------------------------------------------------------------------------------ */

static bool is_kept(const struct model_lock *lock) {
	return lock->n_grants == 1 && lock->grants[0].terms.keep && !lock->grants[0].terms.used && lock->n_queue == 0;
}

void model_acquire(struct sim *sim, struct model_session *session, uint64_t sequence,
		   const struct model_request *request) {
	const struct model_lock *lock = &sim->model.locks[request->lock];
	struct model_result *result = model_result(session, sequence);
	struct model_seat seat = {.session = session,
				  .sequence = sequence,
				  .enqueued = sim->model.revision,
				  .value = request->value,
				  .wants = {{.lock = request->lock}},
				  .n_wants = 1};
	bool free = lock->n_grants == 0 && !lock->rest_began;
	int judged = model_judge_names(&sim->model, session, seat.wants, 1, request->wait_ms);

	if (judged != LOCKD_OK) {
		sim->totals.denied++;
		result->slot = 0;
		model_answer(&sim->model, result, judged, 0);
		return;
	}
	seat.terms.hold_ms = model_hold_ms(&sim->model, session->principal, seat.wants, 1);
	if (!free && request->wait_ms == 0 && !is_kept(lock)) {
		model_answer(&sim->model, result, LOCKD_HELD, 0);
		return;
	}
	seat.tries = !free && request->wait_ms == 0;
	model_answer(&sim->model, result, LOCKD_QUEUED, 0);
	arrive(sim, seat);
	model_settle_disturbed(sim);
}

/* Returns the status that prevents an immediate grant of a non-waiting Take, or OK if there is none. */
static int try_all(const struct model *model, const struct model_seat *seat) {
	for (uint32_t i = 0; i < seat->n_wants; i++) {
		const struct model_lock *lock = &model->locks[seat->wants[i].lock];
		if (lock->rest_began)
			return LOCKD_RESTING;
		if (lock->n_queue > 0 || !fits(lock, seat->wants[i].permits, seat->wants[i].of))
			return seat->n_wants == 1 && is_kept(lock) ? LOCKD_QUEUED : LOCKD_HELD;
	}
	return LOCKD_OK;
}

void model_take(struct sim *sim, struct model_session *session, uint64_t sequence, const Command__Take *take) {
	struct model_result *result = model_result(session, sequence);
	struct model_seat seat = {
		.session = session,
		.sequence = sequence,
		.enqueued = sim->model.revision,
		.value = model_value(take->value.data, take->value.len),
		.terms = {.delay_ms = take->delay_ms, .hold_ms = take->hold_ms, .keep = take->keep},
		.decline_rest = take->decline_rest,
		.decline_circle = take->decline_circle,
	};
	int status = LOCKD_OK;

	for (size_t i = 0; i < take->n_parts; i++) {
		const Command__Part *part = take->parts[i];
		bool alone = part->of <= 1;
		seat.wants[seat.n_wants++] = (struct model_want){model_lock_of(part->name.data, part->name.len),
								 alone ? 0 : part->permits, alone ? 0 : part->of};
	}
	uint32_t hold_ms = model_hold_ms(&sim->model, session->principal, seat.wants, seat.n_wants);
	if (hold_ms > 0 && (seat.terms.hold_ms == 0 || hold_ms < seat.terms.hold_ms))
		seat.terms.hold_ms = hold_ms;
	seat.terms.staged = take->staged && seat.terms.hold_ms > 0;
	status = model_judge_names(&sim->model, session, seat.wants, seat.n_wants, take->wait_ms);
	sim->totals.denied += status != LOCKD_OK;
	if (status != LOCKD_OK)
		result->slot = 0;
	if (status == LOCKD_OK && take->wait_ms == 0)
		status = try_all(&sim->model, &seat);
	if (status != LOCKD_OK && status != LOCKD_QUEUED) {
		model_answer(&sim->model, result, status, 0);
		return;
	}
	seat.tries = status == LOCKD_QUEUED;
	model_answer(&sim->model, result, LOCKD_QUEUED, 0);
	arrive(sim, seat);
	model_settle_disturbed(sim);
}

void model_release(struct sim *sim, struct model_session *session, uint64_t sequence,
		   const struct model_request *request) {
	const struct model_lock *lock = &sim->model.locks[request->lock];
	const struct model_grant *oldest = NULL;

	for (size_t i = 0; i < lock->n_grants; i++) {
		const struct model_grant *grant_ = &lock->grants[i];
		if (grant_->session == session && grant_->token == request->argument &&
		    (!oldest || grant_->sequence < oldest->sequence))
			oldest = grant_;
	}
	model_answer(&sim->model, model_result(session, sequence), oldest ? LOCKD_OK : LOCKD_NOT_HOLDER,
		     oldest ? request->argument : 0);
	if (oldest)
		let_go(sim, request->lock, session, oldest->sequence, 0);
}

static bool find_seat(const struct model *model, const struct model_session *session, uint64_t sequence,
		      uint32_t *ret_lock, size_t *ret_at) {
	for (uint32_t l = 0; l < SIM_LOCKS_MAX; l++) {
		for (size_t i = 0; i < model->locks[l].n_queue; i++) {
			if (model->locks[l].queue[i].session != session ||
			    model->locks[l].queue[i].sequence != sequence)
				continue;
			*ret_lock = l;
			*ret_at = i;
			return true;
		}
	}
	return false;
}

/* Returns the request's first grant in name order. Returns NULL if the request holds nothing or is still waiting. */
static struct model_grant *find_grant(struct model *model, const struct model_session *session, uint64_t sequence,
				      uint32_t *ret_lock) {
	uint32_t lock;
	size_t at;
	if (find_seat(model, session, sequence, &lock, &at))
		return NULL;
	for (uint32_t l = 0; l < SIM_LOCKS_MAX; l++) {
		const struct model_grant *found = model_grant_of(&model->locks[l], session, sequence);
		if (!found)
			continue;
		*ret_lock = l;
		return (struct model_grant *)found;
	}
	return NULL;
}

void model_cancel(struct sim *sim, struct model_session *session, uint64_t sequence, uint64_t target) {
	struct model *model = &sim->model;
	uint32_t lock;
	size_t at;

	model_answer(model, model_result(session, sequence), LOCKD_OK, 0);
	if (find_seat(model, session, target, &lock, &at)) {
		fail(sim, lock, at, LOCKD_CANCELLED);
		return;
	}
	if (find_grant(model, session, target, &lock)) {
		let_go_all(sim, session, target, 0);
		model_answer(model, model_result(session, target), LOCKD_CANCELLED, 0);
		return;
	}
	if (target >= session->floor && !model_result(session, target)->known)
		model_answer(model, model_result(session, target), LOCKD_CANCELLED, 0);
}

void model_give(struct sim *sim, struct model_session *session, uint64_t sequence, const Command__Give *give) {
	uint32_t lock;
	const struct model_grant *held = find_grant(&sim->model, session, give->target, &lock);

	model_answer(&sim->model, model_result(session, sequence), held ? LOCKD_OK : LOCKD_NOT_HOLDER,
		     held ? held->token : 0);
	if (held)
		let_go_all(sim, session, give->target, give->rest_ms);
}

void model_downgrade(struct sim *sim, struct model_session *session, uint64_t sequence, uint64_t target) {
	uint32_t lock = 0, n = 0;
	struct model_grant *held = find_grant(&sim->model, session, target, &lock);

	for (uint32_t l = 0; l < SIM_LOCKS_MAX; l++)
		n += model_grant_of(&sim->model.locks[l], session, target) != NULL;
	if (!held || n > 1 || held->terms.of > 0) {
		model_answer(&sim->model, model_result(session, sequence), LOCKD_NOT_HOLDER, 0);
		return;
	}
	held->terms.permits = 1;
	held->terms.of = UINT32_MAX;
	held->terms.keep = held->terms.used = false;
	model_note_record(&sim->model, lock, held, true);
	held->token = draw(sim, lock, 1);
	model_note_record(&sim->model, lock, held, false);
	model_answer(&sim->model, model_result(session, sequence), LOCKD_OK, held->token);
	disturb(&sim->model, lock);
}

void model_set_value(struct sim *sim, struct model_session *session, uint64_t sequence,
		     const Command__SetValue *command) {
	struct model_lock *lock = &sim->model.locks[model_lock_of(command->name.data, command->name.len)];
	struct model_grant *held = lock->n_grants == 1 ? &lock->grants[0] : NULL;
	bool holds = held && held->session == session && held->terms.of == 0 &&
		     (command->target ? held->sequence == command->target
				      : held->token == command->token && !held->terms.keep);

	model_answer(&sim->model, model_result(session, sequence), holds ? LOCKD_OK : LOCKD_NOT_HOLDER,
		     holds ? command->token : 0);
	if (holds)
		held->value = model_value(command->value.data, command->value.len);
}

void model_draw(struct sim *sim, struct model_session *session, uint64_t sequence, uint64_t target) {
	uint32_t lock;
	struct model_grant *held = find_grant(&sim->model, session, target, &lock);

	if (held && held->terms.keep)
		held->token = draw(sim, lock, LIMIT_TOKENS_PER_KEEP);
	else
		held = NULL;
	model_answer(&sim->model, model_result(session, sequence), held ? LOCKD_OK : LOCKD_NOT_HOLDER,
		     held ? held->token : 0);
}

void model_use(struct sim *sim, struct model_session *session, uint64_t sequence, uint64_t target) {
	uint32_t lock;
	struct model_grant *held = find_grant(&sim->model, session, target, &lock);

	if (held && held->terms.staged) {
		model_answer(&sim->model, model_result(session, sequence), LOCKD_OK, held->token);
		start_max_hold(sim, session, target);
		return;
	}
	if (!held || !held->terms.keep) {
		model_answer(&sim->model, model_result(session, sequence), LOCKD_NOT_HOLDER, 0);
		return;
	}
	held->terms.used = true;
	model_answer(&sim->model, model_result(session, sequence), LOCKD_OK, held->token);
	for (size_t i = 0; i < sim->model.locks[lock].n_queue;) {
		if (sim->model.locks[lock].queue[i].tries)
			fail(sim, lock, i, LOCKD_HELD);
		else
			i++;
	}
}

/* ---- Sessions ------------------------------------------------------------------------------------------------------ */

void model_leave_queues(struct sim *sim, struct model_session *session, int status) {
	for (;;) {
		uint64_t first = UINT64_MAX;
		uint32_t lock = 0;
		size_t at = 0;
		for (uint32_t l = 0; l < SIM_LOCKS_MAX; l++) {
			for (size_t i = 0; i < sim->model.locks[l].n_queue; i++) {
				const struct model_seat *seat = &sim->model.locks[l].queue[i];
				if (seat->session == session && seat->sequence < first)
					first = seat->sequence;
			}
		}
		if (first == UINT64_MAX)
			return;
		(void)find_seat(&sim->model, session, first, &lock, &at);
		leave(sim, lock, at, status);
	}
}

/* Releases the locks one at a time, ordered by request and then by name. */
void model_leave_locks(struct sim *sim, struct model_session *session) {
	for (;;) {
		const struct model_grant *first = NULL;
		uint32_t at = 0;
		for (uint32_t l = 0; l < SIM_LOCKS_MAX; l++) {
			const struct model_lock *lock = &sim->model.locks[l];
			for (size_t i = 0; i < lock->n_grants; i++) {
				if (lock->grants[i].session != session ||
				    (first && lock->grants[i].sequence >= first->sequence))
					continue;
				first = &lock->grants[i];
				at = l;
			}
		}
		if (!first)
			return;
		let_go(sim, at, session, first->sequence,
		       session->expired && !session->ended_by_order && !session->undelivered ? first->terms.delay_ms
											     : 0);
		model_settle_disturbed(sim);
	}
}

void model_release_revoked(struct sim *sim, const struct model_session *session, bool lost) {
	while (session->detached) {
		const struct model_grant *first = NULL;
		uint32_t at = 0;
		for (uint32_t l = 0; l < SIM_LOCKS_MAX; l++) {
			for (size_t i = 0; i < sim->model.locks[l].n_grants; i++) {
				const struct model_grant *held = &sim->model.locks[l].grants[i];
				if (held->session == session && held->terms.staged)
					start_max_hold(sim, session, held->sequence);
				if (held->session != session || !(held->terms.seized || held->terms.overdue) ||
				    (first && held->sequence >= first->sequence))
					continue;
				first = held;
				at = l;
			}
		}
		if (!first)
			return;
		let_go(sim, at, session, first->sequence, lost ? first->terms.delay_ms : 0);
		model_settle_disturbed(sim);
	}
}

void model_inherit(struct model *model, struct model_session *from, struct model_session *heir) {
	for (uint32_t l = 0; l < SIM_LOCKS_MAX; l++) {
		for (size_t i = 0; i < model->locks[l].n_grants; i++) {
			struct model_grant *held = &model->locks[l].grants[i];
			if (held->session != from)
				continue;
			model_note_record(model, l, held, true);
			held->session = heir;
			model_note_record(model, l, held, false);
			heir->was_barred = heir->was_barred || held->terms.seized;
			if (heir->floor <= held->sequence)
				heir->floor = held->sequence + 1;
		}
	}
}

/* ---- The leader's timers, and operators ---------------------------------------------------------------------------- */

bool model_end_wait(struct sim *sim, struct model_session *session, uint64_t sequence) {
	uint32_t lock;
	size_t at;
	if (!find_seat(&sim->model, session, sequence, &lock, &at))
		return false;
	fail(sim, lock, at, sim->model.locks[lock].queue[at].tries ? LOCKD_HELD : LOCKD_WAIT_EXPIRED);
	return true;
}

/* Returns whether the revoked grant has ended because its session is detached. */
static bool release_if_reserved(struct sim *sim, uint32_t at, const struct model_grant *held) {
	if (!held->session->detached || !(held->terms.seized || held->terms.overdue))
		return false;
	let_go(sim, at, held->session, held->sequence, held->terms.delay_ms);
	model_settle_disturbed(sim);
	return true;
}

static void check_max_hold(const struct sim *sim, uint32_t at, const struct model_grant *held) {
	sim_usec least = (sim_usec)held->terms.hold_ms * 1000 * 1000000 / (1000000 + sim->plan.drift_ppm_real);

	if (!held->complete_at || sim->now < held->complete_at + least)
		verdict_fail(VERDICT_SAFETY, "P14 max-hold-early",
			     "lock-%u is recalled before its request has held all its names for %u ms", at,
			     held->terms.hold_ms);
}

void model_overdue(struct sim *sim, const Command__Overdue *overdue) {
	struct model_session *session = model_find(&sim->model, overdue->opened);
	for (uint32_t l = 0; session && l < SIM_LOCKS_MAX; l++) {
		const struct model_grant *held = model_grant_of(&sim->model.locks[l], session, overdue->sequence);
		if (!held)
			continue;
		((struct model_grant *)held)->terms.recalled = true;
		((struct model_grant *)held)->terms.overdue = true;
		check_max_hold(sim, l, held);
		library_note_overdue(sim, l, held);
		const struct model_want want = {.lock = l};
		if (model_hold_ms(&sim->model, session->principal, &want, 1) > 0) {
			((struct model_grant *)held)->terms.seized = session->was_barred = true;
			library_note_revocation(sim, l, held, false);
		}
		release_if_reserved(sim, l, held);
	}
}

/* Revokes the grant. If its request is still waiting for another lock, the whole request is cancelled. */
static void take_away(struct sim *sim, uint32_t at, const struct model_grant *held) {
	struct model_session *session = held->session;
	uint64_t sequence = held->sequence;
	uint32_t lock;
	size_t seat;

	model_result(session, sequence)->taken = true;
	library_note_revocation(sim, at, held, true);
	if (find_seat(&sim->model, session, sequence, &lock, &seat))
		fail(sim, lock, seat, LOCKD_CANCELLED);
	else
		let_go(sim, at, session, sequence, 0);
	model_settle_disturbed(sim);
}

static int compare_positions(const void *left, const void *right) {
	const struct model_seat *a = left, *b = right;
	uint64_t x = a->preferred ? 0 : a->enqueued, y = b->preferred ? 0 : b->enqueued;

	return (x > y) - (x < y);
}

/* The only exception to FIFO order. */
static void switch_over(struct sim *sim, struct model_lock *lock, const Command__Order *order) {
	struct model_grant *held = lock->n_grants > 0 ? &lock->grants[0] : NULL;
	uint64_t value = model_value(order->value.data, order->value.len);
	struct model_seat *target = NULL;
	size_t matches = 0;

	if (held &&
	    (held->terms.of > 0 || held->token != order->token || (held->value == value && !held->terms.recalled)))
		return;
	for (size_t i = 0; i < lock->n_queue; i++) {
		if (lock->queue[i].value == value) {
			target = &lock->queue[i];
			matches++;
		}
	}
	if (matches != 1 || target->tries || target->at + 1 < target->n_wants || target->wants[target->at].of > 0)
		return;
	sim->totals.switchovers_overtaking += target != lock->queue;
	sim->totals.switchovers_replaced += target != lock->queue && lock->queue[0].preferred;
	for (size_t i = 0; i < lock->n_queue; i++)
		lock->queue[i].preferred = &lock->queue[i] == target;
	qsort(lock->queue, lock->n_queue, sizeof(*lock->queue), compare_positions);
	if (held) {
		held->terms.recalled = true;
		(void)release_if_reserved(sim, (uint32_t)(lock - sim->model.locks), held);
	}
}

static int compare_grants(const void *left, const void *right) {
	const struct model_grant *a = left, *b = right;

	if (a->session != b->session)
		return a->session->id < b->session->id ? -1 : 1;
	return (a->sequence > b->sequence) - (a->sequence < b->sequence);
}

void model_order(struct sim *sim, const Command__Order *order) {
	uint32_t at = model_lock_of(order->name.data, order->name.len);
	struct model_lock *lock = &sim->model.locks[at];

	if (order->kind == COMMAND__ORDER__KIND__SWITCHOVER) {
		switch_over(sim, lock, order);
		return;
	}
	if (order->kind == COMMAND__ORDER__KIND__WAKE) {
		if (lock->rest_began)
			wake(sim, at);
		return;
	}
	for (size_t i = 0; i < lock->n_grants;) {
		struct model_grant *held = &lock->grants[i];

		/* The order matters: a holder that loses a shared lock can free other locks of its request. */
		if (i == 0)
			qsort(lock->grants, lock->n_grants, sizeof(*lock->grants), compare_grants);
		if (held->token != order->token) {
			i++;
		} else if (order->kind == COMMAND__ORDER__KIND__BREAK) {
			take_away(sim, at, held);
			i = 0;
		} else {
			held->terms.recalled = true;
			if (order->kind == COMMAND__ORDER__KIND__SEIZE) {
				held->terms.seized = held->session->was_barred = true;
				library_note_revocation(sim, at, held, false);
			}
			i = release_if_reserved(sim, at, held) ? 0 : i + 1;
		}
	}
}

bool model_is_barred(const struct model *model, const struct model_session *session) {
	for (uint32_t l = 0; l < SIM_LOCKS_MAX; l++) {
		for (size_t i = 0; i < model->locks[l].n_grants; i++) {
			if (model->locks[l].grants[i].session == session && model->locks[l].grants[i].terms.seized)
				return true;
		}
	}
	return session->evicted;
}

/* ---- Holder changes for observers ------------------------------------------------------------------------------- */

static const struct model_grant *leader_of(const struct model_lock *lock) {
	const struct model_grant *first = NULL;
	for (size_t i = 0; i < lock->n_grants; i++) {
		const struct model_grant *held = &lock->grants[i];
		if (!first || compare_grants(held, first) < 0)
			first = held;
	}
	return first;
}

void model_note_changes(struct model *model) {
	for (uint32_t l = 0; l < SIM_LOCKS_MAX; l++) {
		struct model_lock *lock = &model->locks[l];
		const struct model_grant *leader = leader_of(lock);
		if (leader ? leader->session == lock->holder && leader->sequence == lock->sequence &&
				     leader->token == lock->token && leader->value == lock->value
			   : !lock->holder)
			continue;
		lock->holder = leader ? leader->session : NULL;
		lock->sequence = leader ? leader->sequence : 0;
		lock->token = leader ? leader->token : 0;
		lock->granted = leader ? leader->granted : 0;
		lock->value = leader ? leader->value : 0;
		lock->changes =
			memory_fit(lock->changes, &lock->changes_size, lock->n_changes + 1, sizeof(*lock->changes));
		lock->changes[lock->n_changes++] = (struct model_change){
			model->revision, lock->token, leader ? leader->session->id : 0, false, lock->value};
	}
}

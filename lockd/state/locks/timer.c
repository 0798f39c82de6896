/* SPDX-License-Identifier: Apache-2.0 */
#include "lockd/state/machine.h"

#include <assert.h>

static int timer_compare(const struct timer *a, const struct timer *b) {
	if (a->time.due_us != b->time.due_us)
		return a->time.due_us < b->time.due_us ? -1 : 1;
	return (a->row->id > b->row->id) - (a->row->id < b->row->id);
}

RB_GENERATE_INTERNAL(timer_tree, timer, by_due, timer_compare, __attribute__((unused)) static)

const struct state_group *state_get_group(const struct state *state) {
	return &state->group.values;
}

struct state_group *group_change(struct state *state) {
	row_add_or_change(state, STATE_GROUP, &state->group.row);
	return &state->group.values;
}

/* Returns NULL for a kind of row that has no timer. */
struct timer *timer_of(struct row *row) {
	switch (row_kind(row->id)) {
	case STATE_SESSION: return &((struct session *)row)->timer;
	case STATE_SEAT: return &((struct seat *)row)->timer;
	case STATE_SHARE: return &((struct share *)row)->timer;
	case STATE_REST: return &((struct rest *)row)->timer;
	default: return NULL;
	}
}

static struct timer_list *timer_pending_list(struct state *state, const struct timer *timer) {
	return row_kind(timer->row->id) == STATE_SEAT ? &state->timers.pending_waits : &state->timers.pending;
}

/* The leader keeps its own schedule for sessions and waiters, and reads their timers only when it takes them over. */
static bool timer_is_scheduled(const struct timer *timer) {
	return row_kind(timer->row->id) == STATE_SHARE || row_kind(timer->row->id) == STATE_REST;
}

static void timer_link(struct state *state, struct row *row, struct state_timer time, uint64_t since) {
	struct timer *timer = timer_of(row);

	assert(!timer->row);
	*timer = (struct timer){.row = row, .time = time, .since = since};
	if (time.pending_us > 0)
		TAILQ_INSERT_TAIL(timer_pending_list(state, timer), timer, in_pending);
	else if (timer_is_scheduled(timer))
		RB_INSERT(timer_tree, &state->timers.deadlines, timer);
	state->timers.n++;
	state->timers.n_started += time.due_us > 0;
}

/* Must precede row_remove(). Does nothing if the timer is not running. */
void timer_stop(struct state *state, struct timer *timer) {
	if (!timer->row)
		return;
	row_change(state, timer->row);
	if (timer->time.pending_us > 0)
		TAILQ_REMOVE(timer_pending_list(state, timer), timer, in_pending);
	else if (timer_is_scheduled(timer))
		RB_REMOVE(timer_tree, &state->timers.deadlines, timer);
	state->timers.n--;
	state->timers.n_started -= timer->time.due_us > 0;
	*timer = (struct timer){0};
}

/* Makes the row's timer run for at least `ms` from now. A later deadline stays in force. */
void timer_extend(struct state *state, struct row *row, uint32_t ms) {
	struct state_timer time = timer_of(row)->time;

	if (state->version < STATE_MACHINE_VERSION_CLOCK || ms == 0)
		return;
	if (time.pending_us < (uint64_t)ms * 1000)
		time.pending_us = (uint64_t)ms * 1000;
	timer_stop(state, timer_of(row));
	row_change(state, row);
	timer_link(state, row, time, state->index + 1);
}

/* The duration of the timer that the row needs; 0: none. */
static uint32_t timer_needed_ms(const struct row *row) {
	const struct session *session = (const struct session *)row;
	const struct share *share = (const struct share *)row;
	const struct seat *waiter = (const struct seat *)row;
	const struct rest *cooldown = (const struct rest *)row;

	switch (row_kind(row->id)) {
	case STATE_SESSION:
		if (session->detached)
			return session->heir->linger_ms;
		return session->evicted || session->n_seized > 0 ? session->ttl_ms : 0;
	case STATE_SHARE:
		if (share->terms.staged || share->terms.overdue ||
		    seat_find(share->grant.holder, share->grant.sequence))
			return 0;
		return share->terms.hold_ms;
	case STATE_SEAT: return waiter->wait_ms == STATE_WAIT_FOREVER ? 0 : waiter->wait_ms;
	default: return cooldown->rest_ms - cooldown->rest_ms / STATE_REST_PARTS * cooldown->sixteenths;
	}
}

/* Starts or stops the row's timer as its other fields require. A timer that is still needed keeps its deadline. */
void timer_update(struct state *state, struct row *row) {
	struct timer *timer = timer_of(row);
	uint32_t ms;

	if (!timer || state->version < STATE_MACHINE_VERSION_CLOCK)
		return;
	ms = timer_needed_ms(row);
	if (ms == 0)
		timer_stop(state, timer);
	else if (!timer->row)
		timer_extend(state, row, ms);
}

/* Starts the timers of rows that an earlier state machine version created. */
void timers_upgrade(struct state *state) {
	static const enum state_row_kind kinds[] = {STATE_SESSION, STATE_SEAT, STATE_SHARE, STATE_REST};

	for (size_t i = 0; i < sizeof(kinds) / sizeof(*kinds); i++) {
		const struct row_table *table = &state->tables[kinds[i]];

		for (uint32_t local = 0; local < table->n_cells; local++)
			if (table->cells[local].row)
				timer_update(state, table->cells[local].row);
	}
}

static void timers_start(struct state *state, struct timer_list *list, uint64_t applied) {
	for (struct timer *timer = TAILQ_FIRST(list), *next; timer; timer = next) {
		uint64_t clock_us = state->group.values.clock_us;
		struct state_timer started = {.due_us = clock_us + state_timer_left_us(timer->time, clock_us)};
		struct row *row = timer->row;

		next = TAILQ_NEXT(timer, in_pending);
		if (timer->since > applied)
			continue;
		timer_stop(state, timer);
		timer_link(state, row, started, 0);
	}
}

void timers_tick(struct state *state, const Command__Tick *tick) {
	struct state_group *group;

	if (tick->clock_us < state->group.values.clock_us || tick->clock_us > INT64_MAX)
		return;
	group = group_change(state);
	group->clock_us = tick->clock_us;
	group->tick = state->index + 1;
	timers_start(state, &state->timers.pending, tick->applied);
	timers_start(state, &state->timers.pending_waits, tick->applied);
}

/* Group clocks are unrelated to each other, so an exported timer carries its remaining time. */
struct state_timer timer_export(const struct state *state, const struct timer *timer) {
	uint64_t left_us = state_timer_left_us(timer->time, state->group.values.clock_us);

	return (struct state_timer){.pending_us = timer->row && left_us == 0 ? 1 : left_us};
}

/* Restores the timer of a row from a checkpoint or a slot import. Returns false if the record is invalid. */
bool timer_restore(struct state *state, struct row *row, const Record__Timer *record) {
	struct state_timer time = {record->due_us, record->pending_us};

	if (!state_timer_is_running(time) || time.pending_us > INT64_MAX || record->base.n_unknown_fields > 0)
		return false;
	if (!state->arriving) {
		timer_link(state, row, time, record->since);
		row_rehash(state, row);
	} else if (state->version >= STATE_MACHINE_VERSION_CLOCK) {
		timer_link(state, row, time, state->index + 1);
	}
	return true;
}

uint64_t state_count_timers(const struct state *state) {
	return state->timers.n;
}

bool state_has_started_timer(const struct state *state) {
	return state->timers.n_started > 0;
}

bool state_has_pending_timer(const struct state *state) {
	return !TAILQ_EMPTY(&state->timers.pending);
}

uint64_t state_oldest_pending_wait(const struct state *state) {
	const struct timer *first = TAILQ_FIRST(&state->timers.pending_waits);

	return first ? first->since : 0;
}

bool state_next_deadline(const struct state *state, const void **at, struct state_deadline *ret) {
	const struct timer *timer = *at ? RB_NEXT(timer_tree, NULL, (struct timer *)*at)
					: RB_MIN(timer_tree, (struct timer_tree *)&state->timers.deadlines);

	*at = timer;
	if (!timer)
		return false;
	*ret = (struct state_deadline){.due_us = timer->time.due_us};
	if (row_kind(timer->row->id) == STATE_REST) {
		ret->name = lock_name(((const struct rest *)timer->row)->lock);
		ret->began = ((const struct rest *)timer->row)->began;
	} else {
		ret->session = ((const struct grant *)timer->row)->holder->id;
		ret->sequence = ((const struct grant *)timer->row)->sequence;
	}
	return true;
}

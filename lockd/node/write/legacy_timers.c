/* SPDX-License-Identifier: Apache-2.0 */
#include "lockd/node/write/legacy_timers.h"

#include "lockd/node/base/memory.h"
#include "lockd/node/replica.h"

struct legacy_timer {
	RB_ENTRY(legacy_timer) by_due;
	raft_usec begun, due; /* monotonic */
	uint64_t number;      /* orders timers with equal deadlines */
	uint32_t ms;
	state_revision began; /* with `rest_ms` and `name`, identifies a cooldown */
	uint32_t rest_ms;
	state_session_id session; /* with `sequence`, identifies a grant; 0 for a cooldown */
	uint64_t sequence;
	size_t n;
	uint8_t name[];
};

static int timer_compare(const struct legacy_timer *a, const struct legacy_timer *b) {
	if (a->due != b->due)
		return a->due < b->due ? -1 : 1;
	return a->number < b->number ? -1 : a->number > b->number;
}

RB_GENERATE_INTERNAL(legacy_timer_tree, legacy_timer, by_due, timer_compare, __attribute__((unused)) static)

static struct legacy_timer *timer_new(struct replica *replica, uint32_t ms, struct state_text name) {
	struct legacy_timer *timer = memory_new(sizeof *timer + name.n);

	timer->begun = replica->node->clocks.mono;
	timer->number = ++replica->spans.number;
	timer->ms = ms;
	timer->n = name.n;
	if (name.n > 0)
		memcpy(timer->name, name.bytes, name.n);
	return timer;
}

static void timer_schedule(struct replica *replica, struct legacy_timer *timer, raft_usec due) {
	timer->due = due;
	RB_INSERT(legacy_timer_tree, &replica->spans.by_due, timer);
}

static raft_usec timer_end(const struct legacy_timer *timer) {
	return timer->begun + (raft_usec)timer->ms * 1000;
}

/* ---- Cooldowns ---- */

/* The time at which progress is next recorded. */
static raft_usec cooldown_next(const struct legacy_timer *timer, raft_usec now) {
	raft_usec part = (raft_usec)timer->ms * 1000 / STATE_REST_PARTS, end = timer_end(timer), next;

	if (part < SPAN_PART_MS_MIN * 1000)
		part = SPAN_PART_MS_MIN * 1000;
	next = now + part;
	return next < end ? next : end;
}

static void cooldown_start(struct replica *replica, const struct state_rest *rest) {
	struct legacy_timer *timer = timer_new(replica, rest->rest_ms, rest->name);
	raft_usec passed = (raft_usec)rest->rest_ms * 1000 * rest->sixteenths / STATE_REST_PARTS;

	/* The start time would be negative if the machine booted after the cooldown began. */
	if (passed > timer->begun) {
		timer->ms -= (uint32_t)(passed / 1000);
		passed = 0;
	}
	timer->begun -= passed;
	timer->began = rest->began;
	timer->rest_ms = rest->rest_ms;
	timer_schedule(replica, timer, cooldown_next(timer, replica->node->clocks.mono));
}

static void cooldown_propose(struct replica *replica, const struct legacy_timer *timer, uint32_t sixteenths) {
	(void)lock_timers_propose_cooldown(replica, (struct state_text){timer->name, (uint32_t)timer->n}, timer->began,
					   sixteenths);
}

/* An operator may have ended the cooldown. */
static bool cooldown_exists(const struct replica *replica, const struct legacy_timer *timer) {
	struct state_lock lock;

	return state_get_lock(replica->state, timer->name, timer->n, &lock) && lock.rest.rest_ms == timer->rest_ms &&
	       lock.rest.began == timer->began;
}

static void cooldown_advance(struct replica *replica, struct legacy_timer *timer) {
	raft_usec now = replica->node->clocks.mono;

	if (!cooldown_exists(replica, timer)) {
		free(timer);
		return;
	}
	if (now >= timer_end(timer)) {
		cooldown_propose(replica, timer, STATE_REST_PARTS);
		free(timer);
		return;
	}
	cooldown_propose(replica, timer,
			 (uint32_t)((now - timer->begun) * STATE_REST_PARTS / ((raft_usec)timer->ms * 1000)));
	timer_schedule(replica, timer, cooldown_next(timer, now));
}

/* ---- Max-hold ---- */

static void hold_start(struct replica *replica, state_session_id session, uint64_t sequence, uint32_t ms) {
	struct legacy_timer *timer = timer_new(replica, ms, (struct state_text){0});

	timer->session = session;
	timer->sequence = sequence;
	timer_schedule(replica, timer, timer_end(timer));
}

static bool hold_exists(const struct replica *replica, const struct legacy_timer *timer) {
	struct state_grant grant;

	return state_next_held(replica->state, timer->session, timer->sequence, (struct state_text){0}, &grant) &&
	       grant.sequence == timer->sequence;
}

static void hold_advance(struct replica *replica, struct legacy_timer *timer) {
	if (hold_exists(replica, timer))
		(void)lock_timers_propose_overdue(replica, timer->session, timer->sequence);
	free(timer);
}

/* ---- Both kinds ---- */

static bool timers_are_legacy(const struct replica *replica) {
	return state_get_version(replica->state).current < STATE_MACHINE_VERSION_CLOCK;
}

/* Frees the timers whose grant or cooldown has ended. The interval between sweeps grows with the number of remaining
 * timers, so the total cost is linear. */
static void timers_sweep(struct replica *replica) {
	struct legacy_timer *timer, *next;

	replica->spans.sweep_at = replica->spans.number + SPANS_PER_TURN;
	RB_FOREACH_SAFE (timer, legacy_timer_tree, &replica->spans.by_due, next) {
		if (timer->session > 0 ? hold_exists(replica, timer) : cooldown_exists(replica, timer)) {
			replica->spans.sweep_at++;
			continue;
		}
		RB_REMOVE(legacy_timer_tree, &replica->spans.by_due, timer);
		free(timer);
	}
}

void spans_take_over(struct replica *replica) {
	struct state_grant grant;
	struct state_rest rest;
	const void *at = NULL;

	spans_clear(&replica->spans);
	if (!timers_are_legacy(replica))
		return;
	while (state_next_rest(replica->state, &at, &rest))
		cooldown_start(replica, &rest);
	at = NULL;
	while (state_next_bounded(replica->state, &at, &grant))
		hold_start(replica, grant.session, grant.sequence, grant.terms.hold_ms);
}

void spans_clear(struct spans *timers) {
	struct legacy_timer *timer;

	while ((timer = RB_ROOT(&timers->by_due))) {
		RB_REMOVE(legacy_timer_tree, &timers->by_due, timer);
		free(timer);
	}
}

void span_begin_rest(struct replica *replica, const struct state_outcome *outcome) {
	const struct state_rest rest = {.name = outcome->name,
					.began = outcome->revision,
					.rest_ms = outcome->wait_ms,
					.sixteenths = outcome->sixteenths};

	if (replica->ready && timers_are_legacy(replica))
		cooldown_start(replica, &rest);
}

void span_begin_hold(struct replica *replica, const struct state_outcome *outcome) {
	if (replica->ready && timers_are_legacy(replica))
		hold_start(replica, outcome->session, outcome->sequence, outcome->wait_ms);
}

void spans_advance(struct replica *replica) {
	raft_usec due;

	if (RB_EMPTY(&replica->spans.by_due))
		return;
	if (!timers_are_legacy(replica))
		spans_clear(&replica->spans);
	if (replica->spans.number >= replica->spans.sweep_at)
		timers_sweep(replica);
	for (int i = 0; i < SPANS_PER_TURN && spans_due(replica, &due) && due <= replica->node->clocks.mono; i++) {
		struct legacy_timer *timer = RB_MIN(legacy_timer_tree, &replica->spans.by_due);

		RB_REMOVE(legacy_timer_tree, &replica->spans.by_due, timer);
		if (timer->session > 0)
			hold_advance(replica, timer);
		else
			cooldown_advance(replica, timer);
	}
}

bool spans_due(const struct replica *replica, raft_usec *ret) {
	const struct legacy_timer *first =
		RB_MIN(legacy_timer_tree, (struct legacy_timer_tree *)&replica->spans.by_due);

	if (first)
		*ret = first->due;
	return first != NULL;
}

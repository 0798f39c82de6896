/* SPDX-License-Identifier: Apache-2.0 */
#include "client-lib/src/rpc/window.h"

#include <stdlib.h>

enum {
	/* Parking costs a second reply, so a session asks for it only if it uses more sequences than this. */
	SEQUENCES_UNPARKED = 8,
	/* Sequences that acquires leave to releases. Without parking, a waiter can stop the window, and the reserve must
	 * then suffice for the locks that the session holds. */
	RESERVE = 2,
	RESERVE_WITHOUT_PARKING = 16,
};

void lockd__window_init(struct lockd__window *window) {
	*window = (struct lockd__window){.next_sequence = 1};
	TAILQ_INIT(&window->open);
	TAILQ_INIT(&window->parked);
}

void lockd__window_deinit(struct lockd__window *window) {
	free(window->finished);
}

static uint64_t window_start(const struct lockd__window *window) {
	const struct lockd__request *first = TAILQ_FIRST(&window->open);

	return first ? first->sequence : window->next_sequence;
}

/* The cluster may discard all results before this sequence. */
static uint64_t low_water_mark(const struct lockd__window *window) {
	const struct lockd__request *parked = TAILQ_FIRST(&window->parked);
	uint64_t start = window_start(window);

	return parked && parked->sequence < start ? parked->sequence : start;
}

/* Each acquire in the window reserves a sequence for its cancellation. Otherwise an abandoned acquire could stay in the
 * queue for as long as the oldest request is unanswered. */
static uint64_t count_reserved(const struct lockd__window *window) {
	const struct lockd__request *request;
	uint64_t n = 0;

	TAILQ_FOREACH (request, &window->open, open) {
		const struct lockd__request *cancel = lockd__request_cancellation(request);

		n += request->kind == LOCKD__ACQUIRE && !(cancel && cancel->sequence);
	}
	return n;
}

bool lockd__window_admits(const struct lockd__window *window, const struct lockd__request *request) {
	uint64_t needed = window->next_sequence + count_reserved(window);
	bool reserved =
		request->kind == LOCKD__CANCEL && request->as.cancel.target && !request->as.cancel.target->parked;

	if (request->kind == LOCKD__ACQUIRE)
		needed += 2 + (window->parking ? RESERVE : RESERVE_WITHOUT_PARKING);
	else if (!reserved)
		needed += 1;
	return needed <= window_start(window) + LIMIT_SEQUENCE_WINDOW;
}

static bool may_wait(const struct lockd__request *request) {
	return request->wait_ms > 0;
}

/* If memory is short, the cluster keeps the result until the low-water mark passes it. */
static void acknowledge_later(struct lockd__window *window, uint64_t sequence) {
	if (window->n_finished == window->finished_max) {
		uint32_t max = window->finished_max ? 2 * window->finished_max : 16;
		uint64_t *finished = realloc(window->finished, max * sizeof *finished);

		if (!finished)
			return;
		window->finished = finished;
		window->finished_max = max;
	}
	window->finished[window->n_finished++] = sequence;
}

void lockd__window_add(struct lockd__window *window, struct lockd__request *request) {
	request->park = may_wait(request) && (!TAILQ_EMPTY(&window->parked) ||
					      window->next_sequence - window_start(window) >= SEQUENCES_UNPARKED);
	request->sequence = window->next_sequence++;
	TAILQ_INSERT_TAIL(&window->open, request, open);

	request->acknowledges = 0;
	while (window->n_finished > 0 && request->acknowledges == 0) {
		uint64_t sequence = window->finished[--window->n_finished];

		if (sequence > low_water_mark(window))
			request->acknowledges = sequence;
	}
}

/* A retransmitted request may have been parked although its interim reply was lost. */
static bool may_be_parked(const struct lockd__request *request) {
	return request->parked || (request->park && request->in_doubt);
}

void lockd__window_remove(struct lockd__window *window, struct lockd__request *request, bool answered) {
	TAILQ_REMOVE(request->parked ? &window->parked : &window->open, request, open);
	if (may_be_parked(request))
		acknowledge_later(window, request->sequence);
	if (request->acknowledges && !answered)
		acknowledge_later(window, request->acknowledges);
	request->park = request->parked = false;
}

void lockd__window_park(struct lockd__window *window, struct lockd__request *request) {
	struct lockd__request *before = TAILQ_LAST(&window->parked, lockd__requests);

	window->parking = true;
	if (request->parked)
		return;
	TAILQ_REMOVE(&window->open, request, open);
	request->parked = true;
	request->acknowledges = 0;
	while (before && before->sequence > request->sequence)
		before = TAILQ_PREV(before, lockd__requests, open);
	if (before)
		TAILQ_INSERT_AFTER(&window->parked, before, request, open);
	else
		TAILQ_INSERT_HEAD(&window->parked, request, open);
}

struct lockd__request *lockd__window_take_blocker(struct lockd__window *window, uint64_t answered) {
	struct lockd__request *request;

	TAILQ_FOREACH (request, &window->open, open) {
		if (request->sequence + SEQUENCES_UNPARKED > answered)
			break;
		if (may_wait(request) && !request->park && !lockd__request_cancellation(request)) {
			request->park = true;
			return request;
		}
	}
	return NULL;
}

struct lockd__request *lockd__window_find(const struct lockd__window *window, uint64_t sequence) {
	struct lockd__request *request;

	TAILQ_FOREACH (request, &window->open, open)
		if (request->sequence == sequence)
			return request;
	TAILQ_FOREACH (request, &window->parked, open)
		if (request->sequence == sequence)
			return request;
	return NULL;
}

/* The source group keeps a copy of each final result, so it needs the acknowledgements too. */
static void split_list(struct lockd__window *window, struct lockd__requests *from, struct lockd__requests *to,
		       uint32_t slot) {
	struct lockd__request *request, *next;

	TAILQ_FOREACH_SAFE (request, from, open, next) {
		if (request->slot != slot)
			continue;
		TAILQ_REMOVE(from, request, open);
		TAILQ_INSERT_TAIL(to, request, open);
		if (request->park)
			acknowledge_later(window, request->sequence);
		if (request->acknowledges)
			acknowledge_later(window, request->acknowledges);
	}
}

void lockd__window_split(struct lockd__window *from, struct lockd__window *to, uint32_t slot) {
	to->next_sequence = from->next_sequence;
	to->parking = from->parking;
	split_list(from, &from->open, &to->open, slot);
	split_list(from, &from->parked, &to->parked, slot);
}

void lockd__window_fill(const struct lockd__window *window, const struct lockd__request *request,
			Client__Request *message) {
	message->sequence = request->sequence;
	message->floor = low_water_mark(window);
	message->park = request->park;
	if (window_start(window) > message->floor)
		message->window_start = window_start(window);
	if (request->acknowledges > message->floor)
		message->acknowledged = request->acknowledges;
}

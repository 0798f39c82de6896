/* SPDX-License-Identifier: Apache-2.0 */
#include "common/discovery/address_queue.h"

#include <assert.h>
#include <string.h>

void address_queue_init(struct address_queue *queue, const struct lookup_answer *last_good, unsigned rotation,
			const struct address_hint *hint) {
	*queue = (struct address_queue){.rotation = rotation, .resolving = true, .waiting = true};
	queue->known = *last_good;
	if (hint)
		queue->hint = *hint;
}

void address_queue_resolve(struct address_queue *queue, const struct lookup_answer *answer) {
	assert(queue->resolving);
	queue->resolving = queue->waiting = false;
	queue->lookup_error = answer->error;
	if (answer->error == 0)
		queue->known = *answer;
}

void address_queue_stop_waiting(struct address_queue *queue) {
	queue->waiting = false;
}

static bool is_taken(const struct address_queue *queue, const struct lookup_address *address) {
	for (size_t i = 0; i < queue->n_taken; i++)
		if (strcmp(queue->taken[i].number, address->number) == 0)
			return true;
	return false;
}

static const struct lookup_address *find_next(const struct address_queue *queue) {
	const struct lookup_address *hint = &queue->hint.address;

	if (!hint->number[0] || is_taken(queue, hint))
		hint = NULL;
	if (hint && queue->hint.first)
		return hint;
	if (queue->waiting)
		return NULL;
	for (size_t i = 0; i < queue->known.n; i++) {
		const struct lookup_address *address = &queue->known.addresses[(queue->rotation + i) % queue->known.n];

		if (!is_taken(queue, address))
			return address;
	}
	return hint;
}

bool address_queue_has_next(const struct address_queue *queue) {
	return find_next(queue) != NULL;
}

const struct lookup_address *address_queue_take(struct address_queue *queue) {
	const struct lookup_address *address = find_next(queue);

	if (!address)
		return NULL;
	assert(queue->n_taken < ADDRESS_QUEUE_MAX);
	queue->taken[queue->n_taken] = *address;
	return &queue->taken[queue->n_taken++];
}

/* An attempt that had addresses to try does not wait for a slow lookup: a restarting host may accept the next attempt
 * long before the lookup ends. That attempt also receives the lookup's result. */
bool address_queue_is_exhausted(const struct address_queue *queue) {
	return !queue->waiting && !find_next(queue) && (!queue->resolving || queue->n_taken > 0);
}

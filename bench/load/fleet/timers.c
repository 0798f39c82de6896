/* SPDX-License-Identifier: Apache-2.0 */
#include "timers.h"

#include <stdlib.h>

static void place(struct timers *timers, struct timer *timer, size_t index) {
	timers->heap[index] = timer;
	timer->index = index;
}

void timers_add(struct timers *timers, struct timer *timer, void *owner) {
	timers->heap = realloc(timers->heap, (timers->n + 1) * sizeof *timers->heap);
	if (!timers->heap)
		abort();
	*timer = (struct timer){.due_us = INT64_MAX, .owner = owner};
	place(timers, timer, timers->n++);
}

void timers_set(struct timers *timers, struct timer *timer, int64_t due_us) {
	struct timer **heap = timers->heap;
	size_t at = timer->index;

	for (; at > 0 && heap[(at - 1) / 2]->due_us > due_us; at = (at - 1) / 2)
		place(timers, heap[(at - 1) / 2], at);
	for (size_t child; (child = 2 * at + 1) < timers->n; at = child) {
		if (child + 1 < timers->n && heap[child + 1]->due_us < heap[child]->due_us)
			child++;
		if (heap[child]->due_us >= due_us)
			break;
		place(timers, heap[child], at);
	}
	timer->due_us = due_us;
	place(timers, timer, at);
}

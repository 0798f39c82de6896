/* SPDX-License-Identifier: Apache-2.0 */
/* Memory of rows. A replica that skipped an effect for want of memory would differ from the others for ever, so running
 * out of it ends the process. */
#ifndef LOCKD_STATE_MEMORY_H
#define LOCKD_STATE_MEMORY_H

#include "oom.h"
#include "lockd/state/state.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

/* Zeroed. */
static inline void *memory_new(size_t bytes) {
	void *p = calloc(1, bytes);

	if (!p)
		memory_exhausted();
	return p;
}

static inline void *memory_grow(void *old, size_t bytes) {
	void *p = realloc(old, bytes);

	if (!p)
		memory_exhausted();
	return p;
}

static inline void *memory_double(void *items, size_t *max, size_t item_bytes) {
	*max = *max ? 2 * *max : 16;
	return memory_grow(items, *max * item_bytes);
}

/* Evaluates to a new last element of an array that has `n` elements and room for `max`. The array may move. */
#define MEMORY_APPEND(items, n, max) \
	(*((n) < (max) ? (void)0 : (void)((items) = memory_double(items, &(max), sizeof(typeof(*(items))))), \
	   &(items)[(n)++]))

#endif

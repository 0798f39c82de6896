/* SPDX-License-Identifier: Apache-2.0 */
/* The value of a grant or a waiter, stored with its length in one allocation. NULL means that there is no value.
 * Release it with free(). */
#ifndef LOCKD_STATE_VALUE_H
#define LOCKD_STATE_VALUE_H

#include "lockd/state/alloc/memory.h"

struct value {
	uint32_t n;
	uint8_t bytes[];
};

static inline struct value *value_new(struct state_text text) {
	struct value *value;

	if (text.n == 0)
		return NULL;
	value = memory_grow(NULL, sizeof(*value) + text.n);
	value->n = text.n;
	memcpy(value->bytes, text.bytes, text.n);
	return value;
}

static inline struct state_text value_text(const struct value *value) {
	return value ? (struct state_text){.bytes = value->bytes, .n = value->n} : (struct state_text){0};
}

#endif

/* SPDX-License-Identifier: Apache-2.0 */
/* The value of a grant or a waiter, stored with its length in one allocation. NULL means that there is no value.
 * Release it with free(). */
#ifndef LOCKD_STATE_VALUE_H
#define LOCKD_STATE_VALUE_H

#include "lockd/state/alloc/memory.h"

struct value {
	uint32_t n : 31;
	uint32_t changed : 1; /* the revision of the change follows the bytes, so other grants need no room for it */
	uint8_t bytes[];
};

static inline struct value *value_new(struct state_text text) {
	struct value *value;

	if (text.n == 0)
		return NULL;
	value = memory_grow(NULL, sizeof(*value) + text.n);
	*value = (struct value){.n = (uint16_t)text.n};
	memcpy(value->bytes, text.bytes, text.n);
	return value;
}

/* A value that replaced another one at revision `changed`. For 0, this is value_new(). */
static inline struct value *value_new_changed(struct state_text text, state_revision changed) {
	struct value *value;

	if (changed == 0)
		return value_new(text);
	value = memory_grow(NULL, sizeof(*value) + text.n + sizeof(changed));
	*value = (struct value){.n = (uint16_t)text.n, .changed = 1};
	if (text.n > 0)
		memcpy(value->bytes, text.bytes, text.n);
	memcpy(value->bytes + text.n, &changed, sizeof(changed));
	return value;
}

/* Returns 0 for the value that the lock was granted with. */
static inline state_revision value_changed_at(const struct value *value) {
	state_revision changed = 0;

	if (value && value->changed)
		memcpy(&changed, value->bytes + value->n, sizeof(changed));
	return changed;
}

static inline struct state_text value_text(const struct value *value) {
	return value ? (struct state_text){.bytes = value->bytes, .n = value->n} : (struct state_text){0};
}

#endif

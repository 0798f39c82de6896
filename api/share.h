/* SPDX-License-Identifier: Apache-2.0 */
/* The rule by which principals share a limited resource, in the node and in the gateways.
 *
 * Below the limit, everybody is admitted. Above the limit lies a reserve, which admits a principal only while it uses
 * less than twice what is left. A principal that has filled the limit therefore gets none of the reserve, and each
 * further one leaves a third of the rest. Nothing is ever taken away from a principal. */
#ifndef API_SHARE_H
#define API_SHARE_H

#include <stddef.h>

/* The limit and its reserve together. */
#define SHARE_CAPACITY(limit) ((limit) + ((limit) + 7) / 8)

static inline size_t share_capacity(size_t limit) {
	return SHARE_CAPACITY(limit);
}

/* Whether a principal that uses `own` of the `used` units may take `more`. */
static inline bool share_admits(size_t limit, size_t used, size_t own, size_t more) {
	if (used + more <= limit)
		return true;
	return used + more <= share_capacity(limit) && own < limit && own < 2 * (share_capacity(limit) - used);
}

#endif

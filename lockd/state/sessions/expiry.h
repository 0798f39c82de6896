/* SPDX-License-Identifier: Apache-2.0 */
/* Describes the holders that ran out of time in the latest entry, for the node's log. This is not replicated state. */
#ifndef LOCKD_STATE_SESSIONS_EXPIRY_H
#define LOCKD_STATE_SESSIONS_EXPIRY_H

#include "lockd/state/state.h"

enum { STATE_EXPIRY_NAMES_MAX = 5 };

struct state_expiry {
	struct state_session session; /* just before the expiry */
	state_revision revision;
	uint32_t max_hold_ms; /* 0: the session has expired; otherwise one of its requests has reached this limit */
	uint32_t locks;       /* of the session or the request; at least 1 */
	struct state_text names[STATE_EXPIRY_NAMES_MAX];
	uint64_t token; /* of the first lock, like has_value */
	bool has_value;
	bool named_lease;
};

/* The array and its texts are borrowed until the next entry with commands is applied. */
const struct state_expiry *state_get_expiries(const struct state *state, size_t *ret_n);

#endif

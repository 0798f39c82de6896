/* SPDX-License-Identifier: Apache-2.0 */
/* An index of the sessions that have a handover secret. A successor knows only the ID of its predecessor in group 1. The
 * index leads from that ID to the sub-sessions, and to the provisional successors of earlier attempts. */
#ifndef LOCKD_STATE_HANDOVER_INDEX_H
#define LOCKD_STATE_HANDOVER_INDEX_H

#include "lockd/state/machine.h"

/* Both do nothing if the session has no handover secret. */
void handover_index_add(struct state *state, struct session *session);
void handover_index_remove(struct state *state, struct session *session);

/* Identifies the client of a session or, for a provisional successor, the client of its predecessor. */
uint64_t handover_client_hash(const struct session *session);

/* Returns the session that an Inherit with a scope must take over or wait for, or NULL if none is left. */
struct session *handover_index_find(struct state *state, const Command__Inherit *inherit);

static inline bool handover_is_provisional(const struct session *session) {
	return session->heir && session->heir->predecessor > 0;
}

#endif

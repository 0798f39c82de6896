/* SPDX-License-Identifier: Apache-2.0 */
/* Migrated sessions: sub-sessions that follow a slot. When a slot moves, the cluster transfers each session's state
 * in that slot as a separate session (ADR 24). The library makes the same split as soon as it learns of the move,
 * which is before any reply that depends on it. A migrated session keeps its lease and sequence numbers, finds its
 * server-side session in the new group with an Open request, and is closed once it is empty. */
#ifndef CLIENT_LIB_SESSION_MIGRATION_H
#define CLIENT_LIB_SESSION_MIGRATION_H

#include "client-lib/src/session/session.h"

/* The slots that a sub-session was using when it was closed. If one of them turns out to have moved, its migrated
 * session is closed too. */
struct lockd__leavings {
	uint8_t nonce[LIMIT_NONCE_BYTES];
	uint32_t ttl_ms;
	enum lockd_status status; /* result of the sub-session's own CLOSE */
	size_t n;                 /* slots remaining; slots[n] is being closed */
	struct lockd__used_slot {
		uint32_t slot, generation;
	} slots[];
};

/* All functions require the client's mutex. */

/* Migrates all sessions after a change of the slot map. `generations` holds the previous slot generations. */
void lockd__migrate_sessions(struct lockd_client *client, const uint32_t generations[LIMIT_SLOTS]);
/* Checks the leases of migrated sessions and closes empty ones. Returns the time of the next check. */
int64_t lockd__guests_tick(struct lockd_client *client, int64_t now_us);
bool lockd__part_holds_nothing(const struct lockd_session *part);
/* Whether this is an expired migrated session that holds nothing, so that only a CLOSE can complete its releases. */
bool lockd__part_must_close(const struct lockd_session *part);

/* Call before stopping the sub-session. Returns NULL if it uses no slots, or if out of memory, in which case its
 * migrated sessions are left to expire. */
struct lockd__leavings *lockd__leavings_new(struct lockd_session *part);
/* Redirects a CLOSE request to the next migrated session. Returns false if there is none. */
bool lockd__leavings_next(const struct lockd_client *client, struct lockd__request *close);

#endif

/* SPDX-License-Identifier: Apache-2.0 */
/* Sub-sessions. A session (`whole`) has a sub-session (`part`) in each group whose locks it uses; see session.h. */
#ifndef CLIENT_LIB_SESSION_SUBSESSION_H
#define CLIENT_LIB_SESSION_SUBSESSION_H

#include "client-lib/src/session/session.h"

/* All functions require the client's mutex. */

/* Returns the sub-session for the lock `name`, opening one if necessary; its requests wait until it is open. Returns
 * NULL if out of memory, or if the session has expired and had no such sub-session. */
struct lockd_session *lockd__part_find(struct lockd_session *whole, const char *name);

/* Returns the sub-session that is known to hold the lock with this fencing token, or NULL. */
struct lockd_session *lockd__part_holding(struct lockd_session *whole, const char *name, uint64_t token);
/* Creates a sub-session without opening it. Returns NULL if out of memory. */
struct lockd_session *lockd__subsession_new(struct lockd_session *whole, uint32_t group);
/* Submits the OPEN request, followed by the session's handover secret if it has one. */
void lockd__subsession_open(struct lockd_session *part, struct lockd__request *open);
/* Submits the session's handover secret to the sub-session. Returns false if out of memory. */
bool lockd__subsession_entrust(struct lockd_session *part);
/* Opens a sub-session in `group` with an Inherit command, which it frees. Blocks until the cluster replies. */
enum lockd_status lockd__subsession_inherit(struct lockd_session *whole, uint32_t group, struct lockd__command command,
					    int64_t deadline_us);

/* Iterates over `whole` and its sub-sessions. Pass NULL to start; returns NULL at the end. */
struct lockd_session *lockd__part_next(struct lockd_session *whole, struct lockd_session *part);

/* Handles a failed OPEN: ends the sub-session's acquires with `status`. Its other requests concern locks that it does
 * not hold, and end with NOT_HOLDER. */
void lockd__part_refused(struct lockd_session *part, enum lockd_status status);

/* Called while the group has no leader. Fails with UNREACHABLE each sub-session that could not be opened within one
 * TTL. It has no lease that could expire, and the session stays alive in other groups, so its requests would
 * otherwise wait forever. */
void lockd__parts_give_up(struct lockd__group *group, int64_t now_us);

#endif

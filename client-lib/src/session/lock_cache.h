/* SPDX-License-Identifier: Apache-2.0 */
/* Cached locks (LOCKD_CACHE). When the program releases such a lock, the session keeps it as an idle hold until the
 * program acquires it again, another session wants it, or it has been idle for too long. The cache returns a lock only
 * while the lease is safe and no request for that name is outstanding. Each time, the lock gets the next fencing token
 * of a span that the cluster has reserved. */
#ifndef CLIENT_LIB_SESSION_LOCK_CACHE_H
#define CLIENT_LIB_SESSION_LOCK_CACHE_H

#include "client-lib/src/session/hold.h"

/* All functions require the client's mutex. */

/* Whether the hold may be cached instead of being released. */
bool lockd__cache_accepts(const struct lockd_hold *hold);
/* Takes a hold from the program and caches it. */
void lockd__cache_keep(struct lockd_hold *hold, int64_t now_us);
/* Returns the cached lock that satisfies `with`, or NULL. A cached lock that does not satisfy it is released. */
struct lockd_hold *lockd__cache_take(struct lockd_session *session, const struct lockd_with *with);
/* Blocks while the cached lock is waiting for more tokens, and subtracts the time from *timeout_ms. */
enum lockd_status lockd__cache_await_tokens(struct lockd_session *session, const struct lockd_with *with,
					    int *timeout_ms);

void lockd__cache_insert(struct lockd_hold *hold);
void lockd__cache_remove(struct lockd_hold *hold);

/* Releases the cached lock `name`, and prevents a hold that is in use from being cached. */
void lockd__cache_stop(struct lockd_session *session, const char *name);

#endif

/* SPDX-License-Identifier: Apache-2.0 */
/* The sessions that lockd_run() keeps between calls (ADR 97). An idle session has no lock, waiter or request.
 *
 * The cluster grants locks to a session whose renewal an operator has blocked, and tells the client only at the next
 * keep-alive. A session is therefore reused only while it is young: before its first keep-alive is due. */
#ifndef CLIENT_LIB_SESSION_IDLE_SESSIONS_H
#define CLIENT_LIB_SESSION_IDLE_SESSIONS_H

#include <lockd/lockd.h>
#include <stddef.h>
#include <stdint.h>

enum {
	LOCKD__IDLE_SESSIONS_MAX = 1024,       /* per client; further sessions are closed */
	LOCKD__REUSE_US_MAX = 2 * 1000 * 1000, /* from the opening of a session */
};

/* Per client. */
struct lockd__idle_sessions {
	struct lockd_session *sessions[LOCKD__IDLE_SESSIONS_MAX]; /* the most recently used is last */
	size_t n;
	int64_t check_us;      /* no reuse ends before this time */
	int64_t busy_until_us; /* a call that ends before this time closely follows another one */
};

/* Returns the end of the reuse of a session that is opened now. `ttl_ms` may be 0. */
int64_t lockd__idle_sessions_reuse_end_us(uint32_t ttl_ms);

/* All further functions require the client's mutex. */

/* Removes and returns an idle session that was opened with this TTL and label, or returns NULL. */
struct lockd_session *lockd__idle_sessions_take(struct lockd_client *client,
						const struct lockd_session_options *options);
/* Call when the cluster has confirmed the release of the session's hold. Owns the session if it returns true. */
bool lockd__idle_sessions_keep(struct lockd_session *whole);

/* Whether the cluster may have an idle session of this client, or one that is being closed. */
bool lockd__idle_sessions_any(const struct lockd_client *client);
/* Closes all idle sessions in the background. lockd__nowait_drain() waits for that. */
void lockd__idle_sessions_close(struct lockd_client *client);
/* Closes the sessions whose reuse has ended. Returns the time of the next check. */
int64_t lockd__idle_sessions_tick(struct lockd_client *client, int64_t now_us);

#endif

/* SPDX-License-Identifier: Apache-2.0 */
/* Releases that the program does not wait for (LOCKD_RELEASE_NOWAIT), and the order of the requests that follow them
 * (ADR 46). If a session is closed before such a release is confirmed, its CLOSE requests take the release's place.
 * The CLOSE requests of idle sessions (session/idle_sessions.h) are registered too.
 *
 * A later request is not sent before the release is confirmed. The exception is an acquire that can follow the release on
 * its connection: it is *pipelined*. The leader may refuse the release and accept the acquire, so the result of a
 * pipelined acquire is checked before it is reported. */
#ifndef CLIENT_LIB_RPC_NOWAIT_H
#define CLIENT_LIB_RPC_NOWAIT_H

#include "client-lib/src/rpc/request.h"

#include <stdatomic.h>

/* The longest time for which closing a client, or exiting, waits. It outlasts an election. */
enum { LOCKD__NOWAIT_DRAIN_US = 3 * 1000 * 1000 };

/* If a session's last release was followed by an acquire within this time, its next release waits this long for an
 * acquire. The leader then receives both at once, and puts them in one log entry. */
enum { LOCKD__NOWAIT_DELAY_US = 300 };

/* The unconfirmed requests of a client. Each list is in order of creation. */
struct lockd__nowait_client {
	struct lockd__requests releases, closes;
	struct lockd__condition ended; /* signalled when one of them ends */
	atomic_bool used;              /* there has been a release; may be read without the mutex */
};

/* The unconfirmed releases of a session, in all its sub-sessions. */
struct lockd__nowait_session {
	struct lockd__requests releases; /* in order of creation */
	unsigned n;
	int64_t sent_us; /* when the last one was sent */
	bool followed;   /* an acquire was pipelined soon after that */
};

/* All functions require the client's mutex. */

/* Registers a RELEASE, CLOSE or DETACH before it is submitted. `slot` is that of the released locks, or LOCKD__NO_SLOT. */
void lockd__nowait_add(struct lockd_client *client, struct lockd__request *request, uint32_t slot);
/* Call when a registered request ends. */
void lockd__nowait_remove(struct lockd_client *client, struct lockd__request *request);
/* Returns the last unconfirmed release of the sub-session, or NULL. */
const struct lockd__request *lockd__nowait_last(const struct lockd_session *part);

/* Call after every transmission. `alone`: the client had no other output. */
void lockd__nowait_note_sent(const struct lockd__request *request, bool alone);

/* Whether an earlier release prevents the request from being sent. */
bool lockd__nowait_delays(const struct lockd__request *request);
/* Whether the acquire follows a release that is still unconfirmed. */
bool lockd__nowait_precedes(const struct lockd__request *acquire);
/* Whether the cluster may have refused a pipelined acquire with `status` only because it ran before the release. */
bool lockd__nowait_may_explain(const struct lockd__request *acquire, enum lockd_status status);

/* Waits while the session has more unconfirmed releases than a sequence window holds, or until the deadline. */
void lockd__nowait_throttle(struct lockd_session *whole, int64_t deadline_us);
/* Waits until the releases made so far are confirmed, or until the deadline. */
void lockd__nowait_drain(struct lockd_client *client, int64_t deadline_us);

#endif

/* SPDX-License-Identifier: Apache-2.0 */
/* LOCKD_KEEP_PLACE: a session that only waits needs no lease, so it outlasts an outage for as long as the cluster keeps
 * it. tests/models/leases/resume.pml has the rules. Both functions require the client's mutex. */
#ifndef CLIENT_LIB_SESSION_RESUMPTION_H
#define CLIENT_LIB_SESSION_RESUMPTION_H

#include "client-lib/src/session/session.h"

/* Whether the session stays in JEOPARDY, and is renewed, although a lease of its sub-sessions has ended. */
bool lockd__resumption_is_allowed(struct lockd_session *whole);

/* Call when an acquire is granted. Returns true if the reply must be discarded and the request repeated, because only
 * a renewal can show that the cluster has not passed the lock on since. */
bool lockd__resumption_defers_grant(struct lockd__request *acquire);

#endif

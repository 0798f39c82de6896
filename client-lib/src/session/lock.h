/* SPDX-License-Identifier: Apache-2.0 */
/* The parts of an acquire that the calls with and without a hold share. */
#ifndef CLIENT_LIB_SESSION_LOCK_H
#define CLIENT_LIB_SESSION_LOCK_H

#include "client-lib/src/rpc/request.h"

/* Submits an acquire and waits for its result. If the thread is cancelled, the function withdraws the request or
 * releases the grant, and calls lockd__session_leave(). `ret_grant` and `ret_hold` may be NULL. */
enum lockd_status lockd__acquire_run(struct lockd_session *session, const char *name, struct lockd__request *request,
				     int timeout_ms, struct lockd_grant *ret_grant, struct lockd_hold **ret_hold);

/* Call at the moment when the program receives the result of an acquire, and report the returned status instead. If the
 * program can no longer rely on the grant, the function releases it, and clears `grant` and `hold`. */
enum lockd_status lockd__acquire_report(struct lockd_session *whole, const char *name, enum lockd_status status,
					struct lockd_grant *grant, struct lockd_hold **hold);

#endif

/* SPDX-License-Identifier: Apache-2.0 */
/* The first step of lockd_session_detach() (ADR 83). The cluster reserves everything that the session has, so the
 * library first ends what the program does not hold: cached locks, acquires that have not reported a grant, and
 * unconfirmed releases. A change of the handover secret is completed too. Meanwhile the session is closed to the
 * program, but it is still renewed and follows its slots. */
#ifndef CLIENT_LIB_SESSION_DETACH_H
#define CLIENT_LIB_SESSION_DETACH_H

#include <lockd/lockd.h>

/* All functions require the client's mutex. */

/* Returns OK when the DETACH can be sent. Otherwise the client takes the session over, and completes the detach in the
 * background. In both cases, the program's other calls and callbacks for the session have ended. */
enum lockd_status lockd__detach_prepare(struct lockd_session *whole, int64_t deadline_us);

/* Sends the DETACH of the sessions in the background that are ready. */
void lockd__detaches_tick(struct lockd_client *client);

#endif

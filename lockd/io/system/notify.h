/* SPDX-License-Identifier: Apache-2.0 */
/* What the service manager is told (sd_notify). Built without libsystemd, or started by something else, it does
 * nothing.
 *
 * sd_notify() blocks while the manager does not read its socket, so a separate thread sends the messages. */
#ifndef LOCKD_IO_NOTIFY_H
#define LOCKD_IO_NOTIFY_H

#include <raft/raft.h>

/* Call once, with the stop signals blocked. Returns 0 or a negative errno value. */
int notify_start(void);
/* Waits up to a second for the pending messages. */
void notify_flush(void);

/* Within which time the manager wants to hear NOTIFY_ALIVE, again and again; 0: no watchdog. */
raft_usec notify_watchdog(void);

enum notify_message { NOTIFY_READY, NOTIFY_STOPPING, NOTIFY_ALIVE, NOTIFY_MESSAGES };
void notify_send(enum notify_message message);

#endif

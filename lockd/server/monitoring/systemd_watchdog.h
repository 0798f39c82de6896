/* SPDX-License-Identifier: Apache-2.0 */
/* Decides when to send keep-alive notifications to the systemd watchdog (sd_watchdog_enabled(3)).
 *
 * The node sends four notifications per watchdog timeout, so a late event loop iteration does no harm. A stalled disk
 * must trigger the watchdog even though the event loop still runs. Notifications therefore stop once a single write has
 * been pending for a whole timeout. At least three quarters of a timeout then remain before systemd acts. If the write
 * completes in that time, the node sends a notification in the same iteration. */
#ifndef LOCKD_SERVER_SYSTEMD_WATCHDOG_H
#define LOCKD_SERVER_SYSTEMD_WATCHDOG_H

#include <raft/raft.h>

struct watchdog {
	raft_usec allowed; /* the watchdog timeout; 0: the watchdog is disabled */
	raft_usec next;    /* when the next notification is due; in the past while the disk is stalled */
};

/* Whether to send a notification at `now`. `waits_since` is the result of storage_waits_since(). */
bool watchdog_is_due(struct watchdog *watchdog, raft_usec now, raft_usec waits_since);
/* Returns the latest time for the next call of watchdog_is_due(). Earlier calls are allowed. */
raft_usec watchdog_deadline(const struct watchdog *watchdog, raft_usec now);

#endif

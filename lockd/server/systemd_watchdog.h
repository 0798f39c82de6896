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
#include <stdbool.h>

struct watchdog {
	raft_usec allowed; /* between two reports; 0: nobody waits for any */
	raft_usec next;    /* report; overdue while the disk is stuck */
};

/* Whether to report at `now`. `waits_since`: as of storage_waits_since(). */
bool watchdog_is_due(struct watchdog *watchdog, raft_usec now, raft_usec waits_since);
/* When to ask again at the latest; a turn in between may ask, too. */
raft_usec watchdog_deadline(const struct watchdog *watchdog, raft_usec now);

#endif

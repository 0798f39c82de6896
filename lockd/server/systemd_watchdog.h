/* SPDX-License-Identifier: Apache-2.0 */
/* When the service manager is told that the node is alive (sd_watchdog_enabled(3)).
 *
 * It is told four times within the time that it allows, so that a turn which comes late costs nothing. A stuck disk
 * must look dead to it although turns go on: it hears nothing more once one write has taken that time. A disk that
 * answers before the manager loses patience, for which at least three quarters of the same time are left, is told of in
 * the same turn. */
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

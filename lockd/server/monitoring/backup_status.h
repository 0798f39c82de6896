/* SPDX-License-Identifier: Apache-2.0 */
/* Whether the last scheduled backup on this host has failed. A backup can fail before it connects or after its last
 * request, so the job reports a failure by creating the file that LOCKD_BACKUP_FAILURE_FILE names. */
#ifndef LOCKD_SERVER_BACKUP_STATUS_H
#define LOCKD_SERVER_BACKUP_STATUS_H

#include "raft/raft.h"

/* Starts zeroed. */
struct backup_status {
	raft_usec due;
	bool failed;
};

/* Looks for the file at most once a second. The event loop calls this, so the file belongs in /run. */
void backup_status_tick(struct backup_status *status, raft_usec now);

#endif

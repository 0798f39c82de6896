/* SPDX-License-Identifier: Apache-2.0 */
#include "backup_status.h"

#include <stdlib.h>
#include <unistd.h>

enum { INTERVAL_US = 1000 * 1000 };

void backup_status_tick(struct backup_status *status, raft_usec now) {
	const char *path;

	if (now < status->due)
		return;
	path = getenv("LOCKD_BACKUP_FAILURE_FILE");
	status->failed = path && access(path, F_OK) == 0;
	status->due = now + INTERVAL_US;
}

/* SPDX-License-Identifier: Apache-2.0 */
/* Monitors the lease of the session that holds the lock. The caller checks the lease repeatedly, and this module
 * reports relevant changes to the user. */
#ifndef CLI_RUN_LEASE_MONITOR_H
#define CLI_RUN_LEASE_MONITOR_H

#include "cli/run/ladder.h"

#include <lockd/lockd.h>

struct lease {
	const char *verb, *name; /* for messages */
	const char *command;     /* NULL: none */
	struct lockd_client *client;
	struct lockd_session *session;
	struct lockd_hold *held; /* checked for a recall; NULL if not known */
	bool started;            /* the command has been started */
	bool recalled;           /* the command is being stopped because of a recall or revocation */
	bool notifies;           /* also send status updates to the service manager */
	uint64_t token;
	struct ladder ladder;
};

/* Checks the lease and returns the next escalation step that is due, if any. Sets *ret_wake_ms like ladder_step(). */
enum ladder_action lease_look(struct lease *lease, int64_t *ret_wake_ms);

/* Returns the time, on clock_ms(), by which the command must have stopped, as of the last lease_look(). */
int64_t lease_end_ms(const struct lease *lease);

#endif

/* SPDX-License-Identifier: Apache-2.0 */
/* Monitors the lease under which a lock is held: that of a session, or a lease by name. The caller checks the lease
 * repeatedly, and this module reports relevant changes to the user. */
#ifndef CLI_RUN_LEASE_MONITOR_H
#define CLI_RUN_LEASE_MONITOR_H

#include "cli/run/ladder.h"

#include <lockd/lockd.h>

struct leader_check;
struct lease_keeper;

struct lease {
	const char *verb, *name; /* for messages */
	const char *command;     /* NULL: none */
	struct lockd_client *client;
	struct lease_keeper *keeper; /* of a lease by name; NULL: the lease is that of `session` */
	struct lockd_session *session;
	struct lockd_hold *held; /* checked for a recall; NULL if not known */
	bool started;            /* the command has been started */
	bool recalled;           /* the command is being stopped because of a recall or revocation */
	bool notifies;           /* also send status updates to the service manager */
	uint64_t token;
	struct leader_check *check; /* fails once the command is being stopped; NULL: none */
	struct ladder ladder;
};

/* Checks the lease and returns the next escalation step that is due, if any. Sets *ret_wake_ms like ladder_step(). */
enum ladder_action lease_look(struct lease *lease, int64_t *ret_wake_ms);

/* Returns how long the lease is still valid; 0: it is lost. */
int64_t lease_remaining_ms(const struct lease *lease);

/* Returns the time, on clock_ms(), by which the command must have stopped, as of the last lease_look(). */
int64_t lease_end_ms(const struct lease *lease);

#endif

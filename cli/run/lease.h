/* SPDX-License-Identifier: Apache-2.0 */
/* Monitors the lease of the session that holds the lock. The caller checks the lease repeatedly, and this module
 * reports relevant changes to the user. */
#ifndef CLI_RUN_LEASE_H
#define CLI_RUN_LEASE_H

#include "cli/run/ladder.h"

#include <lockd/lockd.h>

struct lease {
	const char *verb, *name; /* for messages */
	const char *command;     /* NULL: none */
	struct lockd_client *client;
	struct lockd_session *session;
	struct lockd_hold *held; /* may be asked back; NULL: not known */
	bool started;            /* the command was */
	bool recalled;           /* the command is being stopped because of a recall or revocation */
	bool notifies;           /* the service manager is told, too */
	uint64_t token;
	struct ladder ladder;
};

/* One rung of the ladder, if it is time for one. *ret_wake_ms: as ladder_step() says. */
enum ladder_action lease_look(struct lease *lease, int64_t *ret_wake_ms);

/* When the command must have stopped, by clock_ms(), as of the last look. */
int64_t lease_end_ms(const struct lease *lease);

#endif

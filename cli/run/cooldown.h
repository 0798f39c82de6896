/* SPDX-License-Identifier: Apache-2.0 */
/* Starts the cooldown of --once-per after the job has ended. The cooldown is the cluster's only record that the job has
 * run, so lockctl retries through an outage. If the session expires meanwhile, lockctl acquires the lock in a new
 * session, only to release it with the rest of the cooldown. */
#ifndef CLI_RUN_COOLDOWN_H
#define CLI_RUN_COOLDOWN_H

#include "cli/args/arguments.h"
#include "cli/base/signals.h"
#include "cli/run/lock_call.h"

struct cooldown {
	const struct arguments *arguments;
	const char *subject; /* the lock, for messages */
	struct lockd_client *client;
	struct signals *signals;
	struct lock_call *call;
	int signal; /* set to the signal that has ended the retries */
};

/* Returns true if the job gets no cooldown because it has lost a lock. */
bool cooldown_is_omitted(const struct cooldown *cooldown, struct lockd_hold *hold, bool lost);

/* Releases `hold` with the cooldown. Returns 0, or an exit status after reporting that the job may run again. */
int cooldown_start(struct cooldown *cooldown, struct lockd_hold *hold);
/* Releases `hold` without the cooldown. Returns 0, or an exit status after a message. */
int cooldown_decline(struct cooldown *cooldown, struct lockd_hold *hold);

#endif

/* SPDX-License-Identifier: Apache-2.0 */
/* Runs the command of `lockctl dev`. The runner is a process between lockctl and the command. Both lockctl and the runner
 * are subreapers, so if one is killed, the other ends the command's descendants.
 *
 * The command stays in lockctl's process group, and thus uses the terminal as it would without lockctl. The runner has
 * its own session, and survives a SIGKILL to that group. It passes signals on, and ends in the same way as the command. */
#ifndef CLI_DEV_RUNNER_H
#define CLI_DEV_RUNNER_H

#include "cli/base/signals.h"
#include "cli/run/descendants.h"

struct dev_runner {
	pid_t pid; /* 0: not started, or reaped */
	struct process_start start;
};

/* Returns 0, or an exit status after a message. */
int dev_runner_start(struct dev_runner *runner, char *const *command, struct signals *signals);

/* Ends the processes that the runner has left, if it was started. */
void dev_runner_finish(const struct dev_runner *runner);

#endif

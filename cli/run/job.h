/* SPDX-License-Identifier: Apache-2.0 */
/* Supervises a command under a lock. Signals and job control work as if the shell had started the command directly.
 *
 * The command has its own process group. "The job" is lockctl's process group, which includes the rest of the pipeline
 * or script. lockctl handles signals as follows:
 *
 *                    waiting for the lock   holding, no command   running a command
 *   INT QUIT         leaves the queue,      releases, exits 0     forwards it, followed by CONT in case the command
 *   TERM HUP         re-raises the signal                         is stopped; terminates as the command does
 *   TSTP TTIN TTOU   stops                  stops                 stops the command, then itself
 *   CONT             queues again if the    checks the lease      checks the lease, then resumes the command, or
 *                    lease was lost                               kills it if the lock is lost
 *   USR1 USR2        ignores it             ignores it            forwards it
 *
 * Signals that are ignored at startup, except SIGCHLD, stay ignored in lockctl and in the command.
 *
 * While the command is in the foreground, terminal signals reach only its group. If one kills (INT, QUIT, HUP) or stops
 * the command, lockctl sends it to the job too. A command stopped by TTIN or TTOU is given the terminal if the job has
 * it; otherwise the job stops until the shell's `fg`. A command stopped by another process keeps the lock. */
#ifndef CLI_RUN_JOB_H
#define CLI_RUN_JOB_H

#include "cli/run/child.h"
#include "cli/run/lease_monitor.h"

/* Runs the command under the lease. `wake_fd` becomes readable when the lease needs checking. Returns lockctl's exit
 * status, and sets *ret_signal to the signal that killed the command, or 0. */
int command_run(char **command, const struct child_lock *lock, struct lease *lease, struct signals *signals,
		int wake_fd, int *ret_signal);

#endif

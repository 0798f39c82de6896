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
 * it; otherwise the job stops until the shell's `fg`. A command stopped by another process keeps the lock. With
 * --forever, the command starts in the background, because lockctl must see ^C to limit the stop.
 *
 * Signals go to the command's group, or with --kill-mode mixed to its main process (start_script.h). --signal
 * replaces TERM. After a failure or a signal, the lock stays held until the command's workers (watchdog.h) have ended.
 * All descendants are ended if the ladder has stopped the command, if INT, QUIT or TERM was forwarded in mixed mode or
 * with --stop-timeout, and always with --forever or --cleanup. */
#ifndef CLI_RUN_JOB_H
#define CLI_RUN_JOB_H

#include "cli/args/arguments.h"
#include "cli/run/child.h"
#include "cli/run/lease_monitor.h"

struct job {
	/* Set by the caller. */
	const struct arguments *arguments;
	struct lease *lease;
	struct signals *signals;
	int wake_fd; /* becomes readable when the lease needs checking */

	int signal;         /* by which lockctl must terminate, or 0 */
	bool interrupted;   /* the command was stopped because of the lease, a recall or its health */
	bool must_expire;   /* the lock must not be released: processes remain, or the watchdog or the cleanup failed */
	bool needs_cleanup; /* the watchdog has not completed the cleanup, so the caller must run it */
	struct guard guard;
};

/* Runs the command under the lease, and returns lockctl's exit status. Call job_end() afterwards. */
int job_run(struct job *job, const struct child_lock *lock);

/* Whether a process that could not be killed, or a late cleanup, is still running. */
bool job_has_survivors(struct job *job);

/* Waits until they have ended. Returns 0, or the signal that has ended the wait. */
int job_await_survivors(struct job *job);

/* May be repeated, and accepts a job that is all zeros. */
void job_end(struct job *job);

#endif

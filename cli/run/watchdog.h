/* SPDX-License-Identifier: Apache-2.0 */
/* The watchdog (lockctl-guard) is a process that kills the command if lockctl dies, or is stopped or hung when the
 * lease expires. It calls setsid(), so terminal and process group signals do not reach it. Its only open descriptor
 * is a pipe from lockctl. */
#ifndef CLI_RUN_WATCHDOG_H
#define CLI_RUN_WATCHDOG_H

#include <stdint.h>
#include <sys/types.h>

struct guard_target;

struct guard {
	pid_t pid; /* 0: the watchdog has exited and was reaped */
	int fd;    /* write end of the pipe; the kernel closes it when lockctl dies */
	struct guard_target *target;
};

/* Starts a watchdog that sends SIGKILL to the command's process group when clock_ms() reaches `kill_at_ms`. Returns
 * 0, or reports the error and returns an exit status. */
int guard_start(struct guard *guard, int64_t kill_at_ms);

/* Sets the process group to kill. The child calls this before exec, so that the command never runs unwatched. */
void guard_set_group(struct guard *guard, pid_t group);
void guard_set_deadline(struct guard *guard, int64_t kill_at_ms);

/* Stops the watchdog without killing the command. */
void guard_end(struct guard *guard);

#endif

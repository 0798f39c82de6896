/* SPDX-License-Identifier: Apache-2.0 */
/* A shell command of --check or --cleanup. Both lockctl and its watchdog run them. */
#ifndef CLI_RUN_HOOK_H
#define CLI_RUN_HOOK_H

#include <signal.h>

struct hook {
	const char *command; /* NULL: none */
	char **environment;
	const sigset_t *signal_mask;
	int output_fd; /* becomes standard output and standard error */
};

/* Returns 0 if the shell exists, or an exit status after a message about `option`. */
int hook_require_shell(const char *option);

/* Replaces the calling process, which may have been forked from one with threads. The argument is a struct hook. */
[[noreturn]] void hook_execute(void *user);

/* Starts the hook in a process group of its own, which outlives the caller. Returns its ID, or -1. */
pid_t hook_start(struct hook *hook);

/* Converts the si_code and si_status of an ended process to an exit status, as a shell does. */
int hook_exit_status(int code, int status);

#endif

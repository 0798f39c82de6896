/* SPDX-License-Identifier: Apache-2.0 */
/* The command that runs under a lock.
 *
 * It leads a process group of its own. So a signal reaches what it has started too: stopping a shell and leaving its
 * children at work without the lock would be worth nothing. And a shell that continues the job continues lockctl, not
 * the command: lockctl looks at the lease first.
 *
 * When our input and output are a terminal whose foreground group we are, the command's group becomes the foreground
 * group at once: programs look whether they are there. In a pipeline the terminal stays with the pipeline, and the
 * command gets it when it asks for it. What the terminal does to one of the two groups, lockctl does to the other
 * (job.h). */
#ifndef CLI_CHILD_H
#define CLI_CHILD_H

#include "cli/run/watchdog.h"
#include "cli/base/signals.h"

#include <stdint.h>
#include <sys/types.h>

struct child {
	pid_t pid;    /* also the number of its group */
	int terminal; /* -1: there is none */
	bool stopped;
	struct guard *guard; /* its parent */
	uint16_t polled;     /* the number of the last change that child_poll() has returned */
};

struct child_options {
	char **command;
	const char *cleanup; /* a shell command that the watchdog runs afterwards; NULL: none */
	const struct signals *signals;
	int stop_signal;    /* is neither ignored nor blocked in the command; 0: none */
	int64_t kill_at_ms; /* the watchdog's first deadline */
	bool in_background; /* the command does not get the terminal at its start, so ^C reaches lockctl */
};

/* What the command finds in its environment. */
struct child_lock {
	const char *name, *session;
	const char *control; /* the key of control.h */
	uint64_t token;
	char *tokens; /* of several locks, a line for each; NULL: it is one */
};

/* Returns lockctl's environment with the lock's variables, or NULL without memory. */
char **child_environment_new(const struct child_lock *lock);
void child_environment_free(char **made);

/* Whether the program is executable now. A name without a slash is searched in PATH. */
bool child_program_exists(const char *program);

/* Starts the watchdog and, through it, the command. 0; EXIT_NOT_FOUND, EXIT_NOT_EXECUTABLE or EXIT_OTHER after a
 * message. The caller ends the watchdog in either case. */
int child_start(struct child *child, const struct child_options *options, const struct child_lock *lock,
		struct guard *guard);

/* To the command's group, and to its main process. Neither has an effect once its recipients have ended. */
void child_signal(const struct child *child, int signal);
void child_signal_main(const struct child *child, int signal);

enum child_event { CHILD_NOTHING, CHILD_STOPPED, CHILD_CONTINUED, CHILD_EXITED, CHILD_KILLED };

/* Looks what became of the command, without waiting; call it on every SIGCHLD until it says NOTHING. *ret_detail: the
 * signal that stopped or killed it, or its exit status. */
enum child_event child_poll(struct child *child, int *ret_detail);

/* After CHILD_EXITED or CHILD_KILLED. The terminal is ours again if it was the command's. */
void child_end(struct child *child);

#endif

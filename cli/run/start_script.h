/* SPDX-License-Identifier: Apache-2.0 */
/* Finds the programs that a start script is running. A shell does not pass a signal on, and may wait for its foreground
 * command before it acts on one. These programs therefore count as main processes when the command is stopped. */
#ifndef CLI_RUN_START_SCRIPT_H
#define CLI_RUN_START_SCRIPT_H

#include <sys/types.h>

enum { START_SCRIPT_PROGRAMS_MAX = 64 };

struct start_script {
	pid_t programs[START_SCRIPT_PROGRAMS_MAX]; /* parents first */
	size_t n;
};

/* Lists the children of `main_pid` if it is a shell, and likewise theirs. Call it before the shell gets the signal, so
 * that the commands of its traps are not listed. */
void start_script_find(struct start_script *script, pid_t main_pid);
void start_script_signal(const struct start_script *script, int signal);

/* Removes the programs that have ended, and returns whether any is left. */
bool start_script_is_running(struct start_script *script);

#endif

/* SPDX-License-Identifier: Apache-2.0 */
/* Finds the descendants of the calling process in /proc, whatever their process group or session. The caller must be a
 * subreaper, or it loses those whose parent has exited. The functions allocate no memory and take no lock, so they work
 * after fork() in a process with threads. */
#ifndef CLI_RUN_DESCENDANTS_H
#define CLI_RUN_DESCENDANTS_H

#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

/* Orders processes by their creation. */
struct process_start {
	uint64_t ticks; /* since boot */
	pid_t pid;      /* decides within a tick */
};

/* Returns the start of the calling process, or zeros if /proc is not mounted. */
struct process_start descendants_own_start(void);

/* Sends a signal to each descendant, except those that started before `since` and their descendants. Returns how many
 * were running. A process that is created or changes its parent during the call can be missed. */
size_t descendants_signal(struct process_start since, int signal);

/* Writes a list such as "pid 12 (sleep), pid 14 (dd)" of the running descendants. It is cut to fit `n` bytes. */
void descendants_describe(struct process_start since, char *text, size_t n);

/* Signals and lists the descendants of `root` that are in the caller's session, which leaves out daemons. The signal can
 * be 0. Returns their number. */
size_t descendants_in_session(struct process_start root, int signal, char *text, size_t n);

/* Reads the beginning of /proc/PID/NAME as a string, which is empty after an error. */
void descendants_read_file(pid_t pid, const char *name, char *text, size_t n);

/* Lists up to `n_max` children of a process's first thread, also those that /proc hides. Returns their number. */
size_t descendants_list_children(pid_t parent, pid_t *children, size_t n_max);

#endif

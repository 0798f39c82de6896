/* SPDX-License-Identifier: Apache-2.0 */
/* Kills the processes that a control group had at one moment, and their children, but no command that systemd has
 * started since. systemd runs each command in a new session (setsid(2)), so the session IDs tell them apart. */
#ifndef CLI_SINGLETON_PROCESS_SESSIONS_H
#define CLI_SINGLETON_PROCESS_SESSIONS_H

#include <stddef.h>
#include <sys/types.h>

enum { PROCESS_SESSIONS_MAX = 4096, KILLED_PROCESSES_MAX = 4096 };

struct process_sessions {
	const char *cgroup; /* directory */
	pid_t ids[PROCESS_SESSIONS_MAX];
	size_t n;
	bool incomplete; /* the group could not be read, or has too many sessions */
};

void process_sessions_list(struct process_sessions *sessions, const char *cgroup);

enum kill_result {
	KILL_FOUND_NONE,
	KILL_FOUND_EXITING, /* only processes that had been killed before */
	KILL_FOUND_RUNNING,
};

/* The processes that earlier passes have killed. /proc does not show all of them as killed, because the kernel discards
 * a signal for a process that is already exiting. */
struct killed_processes {
	pid_t ids[KILLED_PROCESSES_MAX];
	size_t n;
};

/* Sends SIGKILL to the group's processes in these sessions, except the command `spared` (0: none) and its children. */
enum kill_result process_sessions_kill(const struct process_sessions *sessions, pid_t spared,
				       struct killed_processes *killed);

#endif

/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/singleton/process_sessions.h"
#include "cli/singleton/cgroup.h"

#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

/* Returns -1 if the process has exited. A process that is still in systemd's session is about to create its own. */
static pid_t session_of(pid_t pid) {
	pid_t session = getsid(pid);

	return session >= 0 && session == getsid(1) ? pid : session;
}

/* Reads a number from /proc/PID/status. Returns 0 if the process has exited. */
static unsigned long long read_status(pid_t pid, const char *field, int base) {
	unsigned long long value = 0;
	char path[32], line[256];
	FILE *status;

	(void)snprintf(path, sizeof path, "/proc/%d/status", (int)pid);
	status = fopen(path, "re");
	if (!status)
		return 0;
	while (fgets(line, sizeof line, status))
		if (!strncmp(line, field, strlen(field)))
			value = strtoull(line + strlen(field), NULL, base);
	(void)fclose(status);
	return value;
}

static bool has_been_killed(pid_t pid) {
	return read_status(pid, "ShdPnd:", 16) & 1ULL << (SIGKILL - 1);
}

static bool belongs_to_command(pid_t pid, pid_t command) {
	for (; pid > 1; pid = (pid_t)read_status(pid, "PPid:", 10))
		if (session_of(pid) == command)
			return true;
	return false;
}

static bool contains(const pid_t *ids, size_t n, pid_t id) {
	for (size_t i = 0; i < n; i++)
		if (ids[i] == id)
			return true;
	return false;
}

static void add_session(void *user, pid_t pid) {
	struct process_sessions *sessions = user;
	pid_t session = session_of(pid);

	if (session < 0 || contains(sessions->ids, sessions->n, session))
		return;
	if (sessions->n < PROCESS_SESSIONS_MAX)
		sessions->ids[sessions->n++] = session;
	else
		sessions->incomplete = true;
}

void process_sessions_list(struct process_sessions *sessions, const char *cgroup) {
	*sessions = (struct process_sessions){.cgroup = cgroup};
	if (!cgroup_visit(cgroup, add_session, sessions))
		sessions->incomplete = true;
}

struct kill_pass {
	const struct process_sessions *sessions;
	pid_t spared;
	struct killed_processes *killed;
	enum kill_result result;
};

static void kill_member(void *user, pid_t pid) {
	struct kill_pass *pass = user;
	struct killed_processes *killed = pass->killed;
	bool is_known;

	if (!contains(pass->sessions->ids, pass->sessions->n, session_of(pid)) ||
	    (pass->spared && belongs_to_command(pid, pass->spared)))
		return;
	is_known = contains(killed->ids, killed->n, pid);
	if (pass->result != KILL_FOUND_RUNNING)
		pass->result = is_known || has_been_killed(pid) ? KILL_FOUND_EXITING : KILL_FOUND_RUNNING;
	if (kill(pid, SIGKILL) == 0 && !is_known && killed->n < KILLED_PROCESSES_MAX)
		killed->ids[killed->n++] = pid;
}

enum kill_result process_sessions_kill(const struct process_sessions *sessions, pid_t spared,
				       struct killed_processes *killed) {
	struct kill_pass pass = {.sessions = sessions, .spared = spared, .killed = killed};

	(void)cgroup_visit(sessions->cgroup, kill_member, &pass); /* The next listing reports an unreadable group. */
	return pass.result;
}

/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/run/start_script.h"
#include "cli/run/descendants.h"

#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

/* The process name would be that of the script, and the executable may be BusyBox. */
static bool is_shell(pid_t pid) {
	static const char *const shells[] = {"sh", "ash", "bash", "dash", "fish", "ksh", "mksh", "zsh"};
	char path[256];
	const char *slash;

	descendants_read_file(pid, "cmdline", path, sizeof path);
	slash = strrchr(path, '/');
	for (size_t i = 0; i < sizeof shells / sizeof *shells; i++)
		if (!strcmp(slash ? slash + 1 : path, shells[i]))
			return true;
	return false;
}

static bool ignores_quit(pid_t pid) {
	static const char key[] = "\nSigIgn:";
	char status[4096];
	const char *line;

	descendants_read_file(pid, "status", status, sizeof status);
	line = strstr(status, key);
	if (!line) /* A process that has just ended must not make its parent look like a foreground job. */
		return kill(pid, 0) < 0;
	return strtoull(line + strlen(key), NULL, 16) & 1U << (SIGQUIT - 1);
}

/* Omits background jobs, which POSIX starts with SIGQUIT ignored. They do not block the script, whose trap may stop them
 * in its own way. Bash ignores that signal by itself, so a shell is also listed if one of its children is. */
/* NOLINTNEXTLINE(misc-no-recursion): each level adds to the bounded list */
static void add_children(struct start_script *script, pid_t parent) {
	pid_t children[START_SCRIPT_PROGRAMS_MAX];
	const size_t n = is_shell(parent) ? descendants_list_children(parent, children, START_SCRIPT_PROGRAMS_MAX) : 0;

	for (size_t i = 0; i < n && script->n < START_SCRIPT_PROGRAMS_MAX; i++) {
		script->programs[script->n++] = children[i];
		add_children(script, children[i]);
		if (script->programs[script->n - 1] == children[i] && ignores_quit(children[i]) &&
		    !ignores_quit(getpid()))
			script->n--;
	}
}

/* Returns 0 unless the descriptor is a pipe. */
static ino_t pipe_of(pid_t pid, int fd) {
	char path[64];
	struct stat status;

	(void)snprintf(path, sizeof path, "/proc/%d/fd/%d", (int)pid, fd);
	return stat(path, &status) == 0 && S_ISFIFO(status.st_mode) ? status.st_ino : 0;
}

/* A program such as tee must outlive the one whose output it reads, which would otherwise die of SIGPIPE. */
static void remove_pipe_readers(struct start_script *script) {
	const struct start_script all = *script;

	script->n = 0;
	for (size_t i = 0; i < all.n; i++) {
		const ino_t input = pipe_of(all.programs[i], STDIN_FILENO);
		bool is_reader = false;

		for (size_t k = 0; k < all.n && input != 0 && !is_reader; k++)
			is_reader = pipe_of(all.programs[k], STDOUT_FILENO) == input ||
				    pipe_of(all.programs[k], STDERR_FILENO) == input;
		if (!is_reader)
			script->programs[script->n++] = all.programs[i];
	}
}

void start_script_find(struct start_script *script, pid_t main_pid) {
	script->n = 0;
	if (descendants_own_start().pid == getpid()) /* otherwise, /proc belongs to another PID namespace */
		add_children(script, main_pid);
	remove_pipe_readers(script);
}

void start_script_signal(const struct start_script *script, int signal) {
	for (size_t i = 0; i < script->n; i++)
		(void)kill(script->programs[i], signal);
}

bool start_script_is_running(struct start_script *script) {
	while (script->n > 0 && kill(script->programs[script->n - 1], 0) < 0)
		script->n--;
	return script->n > 0;
}

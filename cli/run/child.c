/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/run/child.h"
#include "cli/base/report.h"
#include "cli/base/tty_foreground.h"

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

/* Whether the command is to be in the foreground from the start: not as part of a pipeline, whose other members may
 * need the terminal. */
static bool has_foreground(int terminal) {
	return isatty(STDIN_FILENO) && isatty(STDOUT_FILENO) && terminal_is_with(terminal, getpgrp());
}

static bool is_ours(const char *variable) {
	static const char *const names[] = {"LOCKD_LOCK=", "LOCKD_TOKEN=", "LOCKD_SESSION=", "LOCKD_TOKENS=",
					    "LOCKD_CONTROL="};

	for (size_t i = 0; i < sizeof names / sizeof *names; i++)
		if (!strncmp(variable, names[i], strlen(names[i])))
			return true;
	return false;
}

enum { VARIABLES = 5 };

/* A copy of the environment rather than setenv(): threads of the library may be reading it. The first VARIABLES strings
 * are the caller's to free, then the array. */
static char **make_environment(const struct child_lock *lock) {
	size_t n = 0, used = VARIABLES;
	char **made;

	while (environ[n])
		n++;
	made = calloc(n + VARIABLES + 1, sizeof *made);
	if (!made)
		return NULL;
	for (size_t i = 0; i < n; i++)
		if (!is_ours(environ[i]))
			made[used++] = environ[i];

	if (asprintf(&made[0], "LOCKD_LOCK=%s", lock->name) < 0 ||
	    asprintf(&made[1], "LOCKD_TOKEN=%" PRIu64, lock->token) < 0 ||
	    asprintf(&made[2], "LOCKD_SESSION=%s", lock->session) < 0 ||
	    asprintf(&made[4], "LOCKD_CONTROL=%s", lock->control) < 0 ||
	    (lock->tokens ? asprintf(&made[3], "LOCKD_TOKENS=%s", lock->tokens)
			  : asprintf(&made[3], "LOCKD_TOKENS=%s %" PRIu64, lock->name, lock->token)) < 0) {
		free(made);
		return NULL;
	}
	return made;
}

static void free_environment(char **made) {
	for (int i = 0; i < VARIABLES; i++)
		free(made[i]);
	free(made);
}

struct start {
	char **command, **environment;
	const struct signals *signals;
	struct guard *guard;
	pid_t lockctl;
	int terminal; /* to take; -1: not */
	int failed;   /* where to write the errno when the command cannot be executed */
};

/* In the child of a process with threads: only what signal handlers may call. */
_Noreturn static void become_command(const struct start *start) {
	int error;

	(void)setpgid(0, 0);
	guard_set_group(start->guard, getpid());
	if (start->terminal >= 0)
		(void)tcsetpgrp(start->terminal, getpid());
	/* Sent when the thread that forked ends, which is the one that ends last. It may have by now. */
	(void)prctl(PR_SET_PDEATHSIG, SIGKILL);
	if (getppid() != start->lockctl)
		_exit(EXIT_OTHER);

	/* Whatever the library does to SIGPIPE in this process is not the command's affair. */
	if (!start->signals->pipe_ignored_before)
		(void)signal(SIGPIPE, SIG_DFL);
	(void)sigprocmask(SIG_SETMASK, &start->signals->mask_before, NULL);
	(void)execvpe(start->command[0], start->command, start->environment);
	error = errno;
	(void)!write(start->failed, &error, sizeof error);
	_exit(EXIT_NOT_FOUND);
}

/* 0 when the command is at work, else the errno. */
static int spawn(struct child *child, struct start *start) {
	int ends[2], error = 0;

	if (pipe2(ends, O_CLOEXEC) < 0)
		return errno;
	start->failed = ends[1];
	child->pid = fork();
	if (child->pid == 0)
		become_command(start);
	if (child->pid < 0)
		error = errno;
	(void)close(ends[1]);
	/* Nothing to read: the command has been executed, and so closed the pipe. */
	if (child->pid > 0 && read(ends[0], &error, sizeof error) == sizeof error)
		(void)waitpid(child->pid, NULL, 0);
	(void)close(ends[0]);
	return error;
}

static void close_terminal(struct child *child) {
	if (child->terminal < 0)
		return;
	terminal_move(child->terminal, child->pid, getpgrp());
	(void)close(child->terminal);
	child->terminal = -1;
}

int child_start(struct child *child, char **command, const struct child_lock *lock, const struct signals *signals,
		struct guard *guard) {
	struct start start = {
		.command = command, .signals = signals, .guard = guard, .lockctl = getpid(), .terminal = -1};
	int r;

	start.environment = make_environment(lock);
	if (!start.environment)
		return report_resource_error("prepare the command's environment", ENOMEM);
	*child = (struct child){.terminal = terminal_open()};
	if (has_foreground(child->terminal))
		start.terminal = child->terminal;
	r = spawn(child, &start);
	free_environment(start.environment);
	if (r == 0)
		return 0;

	close_terminal(child);
	report("%s: %s%s", command[0], strerror(r),
	       r == ENOENT && strpbrk(command[0], " |;&") ? "; to run a shell command, put sh -c before it" : "");
	switch (r) {
	case ENOENT: return EXIT_NOT_FOUND;
	case EACCES:
	case ENOEXEC:
	case ENOTDIR:
	case EISDIR: return EXIT_NOT_EXECUTABLE;
	default: return EXIT_OTHER;
	}
}

void child_signal(const struct child *child, int signal) {
	assert(child->pid > 0);
	/* ESRCH: the whole group has ended, and SIGCHLD will tell. */
	(void)kill(-child->pid, signal);
}

enum child_event child_poll(struct child *child, int *ret_detail) {
	const int changes = WSTOPPED | WCONTINUED;
	siginfo_t info = {0};
	int r;

	r = waitid(P_PID, (id_t)child->pid, &info, WEXITED | changes | WNOHANG | WNOWAIT);
	assert(r == 0); /* nobody else waits for it, and SIGCHLD is not ignored */
	if (info.si_pid == 0)
		return CHILD_NOTHING;
	*ret_detail = info.si_status;
	switch (info.si_code) {
	case CLD_STOPPED:
	case CLD_CONTINUED:
		(void)waitid(P_PID, (id_t)child->pid, &info, changes | WNOHANG);
		child->stopped = info.si_code == CLD_STOPPED;
		return child->stopped ? CHILD_STOPPED : CHILD_CONTINUED;
	case CLD_EXITED: return CHILD_EXITED;
	default: return CHILD_KILLED;
	}
}

void child_end(struct child *child) {
	(void)waitpid(child->pid, NULL, 0);
	close_terminal(child);
}

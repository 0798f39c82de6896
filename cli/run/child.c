/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/run/child.h"
#include "cli/base/report.h"
#include "cli/base/tty_foreground.h"

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <limits.h>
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
char **child_environment_new(const struct child_lock *lock) {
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

void child_environment_free(char **made) {
	for (int i = 0; made && i < VARIABLES; i++)
		free(made[i]);
	free(made);
}

struct start {
	const struct child_options *options;
	char **environment;
	int terminal; /* to take; -1: not */
	int failed;   /* where to write the errno when the command cannot be executed */
};

/* In the child of a process with threads: only what signal handlers may call. */
_Noreturn static void become_command(void *user) {
	const struct start *start = user;
	const struct child_options *options = start->options;
	sigset_t mask = options->signals->mask_before;
	int error;

	if (start->terminal >= 0)
		(void)tcsetpgrp(start->terminal, getpid());

	/* Whatever the library does to SIGPIPE in this process is not the command's affair. */
	if (!options->signals->pipe_ignored_before)
		(void)signal(SIGPIPE, SIG_DFL);
	/* A shell script starts its background jobs with SIGINT and SIGQUIT ignored. */
	if (options->stop_signal) {
		(void)signal(options->stop_signal, SIG_DFL);
		(void)sigdelset(&mask, options->stop_signal);
	}
	(void)sigprocmask(SIG_SETMASK, &mask, NULL);
	(void)execvpe(options->command[0], options->command, start->environment);
	error = errno;
	(void)!write(start->failed, &error, sizeof error);
	_exit(EXIT_NOT_FOUND);
}

/* 0 when the command is at work, the errno of the command, or the negative errno of the watchdog. */
static int spawn(struct child *child, struct start *start) {
	struct guard_command command = {.name = start->options->command[0], .execute = become_command, .user = start};
	int ends[2], error;

	command.cleanup = (struct hook){start->options->cleanup, start->environment,
					&start->options->signals->mask_before, STDERR_FILENO};
	command.has_terminal = child->terminal >= 0;
	if (pipe2(ends, O_CLOEXEC) < 0)
		return -errno;
	start->failed = command.error_fd = ends[1];
	error = -guard_start(child->guard, &command, start->options->kill_at_ms);
	(void)close(ends[1]);
	if (error == 0) {
		/* Nothing to read: the command has been executed, and so closed the pipe. */
		(void)!read(ends[0], &error, sizeof error);
		child->pid = guard_command_pid(child->guard);
	}
	(void)close(ends[0]);
	return error == 0 && child->pid == 0 ? -ECHILD : error;
}

void child_end(struct child *child) {
	if (child->terminal < 0)
		return;
	terminal_move(child->terminal, child->pid, getpgrp());
	(void)close(child->terminal);
	child->terminal = -1;
}

static const char *advise_not_found(const char *program) {
	if (*program && child_program_exists(program))
		return "; the file exists, but its interpreter does not: check its #! line or its dynamic loader";
	return strpbrk(program, " |;&") ? "; to run a shell command, put sh -c before it" : "";
}

int child_start(struct child *child, const struct child_options *options, const struct child_lock *lock,
		struct guard *guard) {
	struct start start = {.options = options, .terminal = -1};
	char **command = options->command;
	int r;

	start.environment = child_environment_new(lock);
	if (!start.environment)
		return report_resource_error("prepare the command's environment", ENOMEM);
	*child = (struct child){.terminal = terminal_open(), .guard = guard};
	if (!options->in_background && has_foreground(child->terminal))
		start.terminal = child->terminal;
	r = spawn(child, &start);
	child_environment_free(start.environment);
	if (r == 0)
		return 0;

	child_end(child);
	if (r < 0)
		return report_resource_error("start the watchdog process", -r);
	report("%s: %s%s", command[0], strerror(r), r == ENOENT ? advise_not_found(command[0]) : "");
	switch (r) {
	case ENOENT: return EXIT_NOT_FOUND;
	case EACCES:
	case ENOEXEC:
	case ENOTDIR:
	case EISDIR: return EXIT_NOT_EXECUTABLE;
	default: return EXIT_OTHER;
	}
}

bool child_program_exists(const char *program) {
	const char *at = getenv("PATH");
	char path[PATH_MAX];

	if (strchr(program, '/'))
		return access(program, X_OK) == 0;
	for (at = at ? at : "/bin:/usr/bin";; at++) {
		int n = (int)strcspn(at, ":");

		(void)snprintf(path, sizeof path, "%.*s%s%s", n, at, n > 0 ? "/" : "", program);
		if (access(path, X_OK) == 0)
			return true;
		at += n;
		if (!*at)
			return false;
	}
}

void child_signal(const struct child *child, int signal) {
	(void)guard_signal_group(child->guard, signal);
}

/* The watchdog reaps the command, after which its number may be used again. */
void child_signal_main(const struct child *child, int signal) {
	assert(child->pid > 0);
	/* ESRCH: it has just ended, and SIGCHLD will tell. */
	if (!guard_change_is_end(guard_command_change(child->guard)))
		(void)kill(child->pid, signal);
}

enum child_event child_poll(struct child *child, int *ret_detail) {
	struct guard_change change = guard_command_change(child->guard);

	if (change.number == child->polled && !guard_change_is_end(change))
		return CHILD_NOTHING;
	child->polled = change.number;
	child->stopped = change.code == CLD_STOPPED;
	*ret_detail = change.status;
	if (guard_change_is_end(change))
		return change.code == CLD_EXITED ? CHILD_EXITED : CHILD_KILLED;
	return child->stopped ? CHILD_STOPPED : CHILD_CONTINUED;
}

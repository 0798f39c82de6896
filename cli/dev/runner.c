/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/dev/runner.h"
#include "cli/base/report.h"
#include "common/system/clock.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

enum { KILL_AFTER_MS = 2000, GIVE_UP_AFTER_MS = 5000, POLL_MS = 10 };

/* Returns false if some remain, such as those of another user. */
static bool end_descendants(struct process_start since) {
	const int64_t began_ms = clock_ms();
	int signal = SIGTERM;

	while (descendants_signal(since, signal) > 0) {
		if (clock_ms() - began_ms > GIVE_UP_AFTER_MS && signal == SIGKILL)
			return false;
		(void)poll(NULL, 0, POLL_MS);
		signal = clock_ms() - began_ms < KILL_AFTER_MS ? 0 : SIGKILL;
	}
	return true;
}

[[noreturn]] static void become_command(char *const *command, const struct signals *signals, pid_t runner) {
	int error;

	if (prctl(PR_SET_PDEATHSIG, SIGKILL) < 0 || getppid() != runner)
		_exit(EXIT_OTHER);
	(void)sigprocmask(SIG_SETMASK, &signals->mask_before, NULL);
	(void)execvp(command[0], command);
	error = errno;
	report("dev: cannot run '%s': %s", command[0], strerror(error));
	_exit(error == ENOENT ? EXIT_NOT_FOUND : EXIT_NOT_EXECUTABLE);
}

/* Returns the command's status of waitpid(), or 0 if lockctl has ended first. */
static int await_command(pid_t command, struct signals *signals, pid_t parent) {
	while (getppid() == parent) {
		int signal, status;
		pid_t pid;

		while ((pid = waitpid(-1, &status, WNOHANG)) > 0)
			if (pid == command)
				return status;
		signals_wait(signals, -1, -1);
		while ((signal = signals_next(signals)))
			if (signal != SIGCHLD && signal != SIGCONT && !signal_stops(signal))
				(void)kill(command, signal);
	}
	return 0;
}

[[noreturn]] static void run(char *const *command, struct signals *signals, pid_t parent, int start_fd) {
	const struct process_start start = descendants_own_start();
	const pid_t self = getpid();
	pid_t pid;
	int status;

	(void)!write(start_fd, &start, sizeof start);
	(void)prctl(PR_SET_CHILD_SUBREAPER, 1);
	(void)prctl(PR_SET_PDEATHSIG, SIGCHLD); /* only ends the wait for a signal */
	pid = fork();
	if (pid == 0)
		become_command(command, signals, self);
	if (pid < 0)
		_exit(report_resource_error("start a process", errno));
	(void)setsid();

	status = await_command(pid, signals, parent);
	(void)end_descendants(start); /* lockctl reports those that remain */
	while (waitpid(-1, NULL, WNOHANG) > 0)
		continue;
	if (WIFSIGNALED(status))
		signals_die(WTERMSIG(status));
	_exit(WIFSIGNALED(status) ? EXIT_SIGNALLED + WTERMSIG(status) : WEXITSTATUS(status));
}

int dev_runner_start(struct dev_runner *runner, char *const *command, struct signals *signals) {
	pid_t parent = getpid(), pid;
	int start[2], error;

	if (pipe2(start, O_CLOEXEC) < 0)
		return report_resource_error("create a pipe", errno);
	(void)prctl(PR_SET_CHILD_SUBREAPER, 1);
	pid = fork();
	if (pid == 0)
		run(command, signals, parent, start[1]);
	error = errno;
	(void)close(start[1]);
	(void)!read(start[0], &runner->start, sizeof runner->start); /* without it, no command was started */
	(void)close(start[0]);
	if (pid < 0)
		return report_resource_error("start a process", error);
	runner->pid = pid;
	return 0;
}

/* Older children of lockctl are not affected: the services, and a `>(tee log)` of the shell. */
void dev_runner_finish(const struct dev_runner *runner) {
	if (runner->start.pid > 0 && !end_descendants(runner->start))
		report("dev: cannot kill some processes that the command has started; end them by hand");
}

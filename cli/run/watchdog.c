/* SPDX-License-Identifier: Apache-2.0 */
/* The watchdog is forked from a multi-threaded process without exec, so it may call only async-signal-safe
 * functions. */
#include "cli/run/watchdog.h"
#include "cli/base/clock.h"
#include "cli/base/report.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <poll.h>
#include <signal.h>
#include <stdatomic.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

/* A container may allow 2^30 descriptors; closing each would delay the watchdog by minutes. */
enum { CLOSED_FDS_MAX = 1 << 16 };

/* Stored in memory shared by lockctl and the watchdog. */
struct guard_target {
	_Atomic int64_t kill_at_ms;
	_Atomic pid_t group; /* 0: not known yet */
};

/* musl has no wrapper for close_range, and Linux before 5.9 and some seccomp filters reject the call. */
static void close_from(int first) {
	struct rlimit limit;

	if (syscall(SYS_close_range, first, ~0U, 0) == 0 || getrlimit(RLIMIT_NOFILE, &limit) < 0)
		return;
	for (int fd = first; (rlim_t)fd < limit.rlim_cur && fd < CLOSED_FDS_MAX; fd++)
		(void)close(fd);
}

static void detach(int pipe_end) {
	sigset_t all;

	(void)sigfillset(&all);
	(void)sigprocmask(SIG_SETMASK, &all, NULL);
	(void)setsid();
	(void)prctl(PR_SET_NAME, "lockctl-guard");
	/* Inherited descriptors would keep lockctl's connections and output pipes open after it exits. */
	(void)dup2(pipe_end, STDIN_FILENO);
	close_from(STDIN_FILENO + 1);
}

_Noreturn static void run_watchdog(const struct guard_target *target, int pipe_end) {
	struct pollfd lockctl = {.fd = STDIN_FILENO, .events = POLLIN};
	int64_t left_ms;
	pid_t group;

	detach(pipe_end);
	while ((left_ms = target->kill_at_ms - clock_ms()) > 0)
		if (poll(&lockctl, 1, left_ms > INT_MAX ? INT_MAX : (int)left_ms) > 0)
			break;
	group = target->group;
	if (group > 0)
		(void)kill(-group, SIGKILL);
	_exit(0);
}

int guard_start(struct guard *guard, int64_t kill_at_ms) {
	int ends[2];
	void *shared;

	shared = mmap(NULL, sizeof *guard->target, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
	if (shared == MAP_FAILED)
		return report_resource_error("share memory with the watchdog process", errno);
	if (pipe2(ends, O_CLOEXEC) < 0) {
		(void)munmap(shared, sizeof *guard->target);
		return report_resource_error("create a pipe to the watchdog process", errno);
	}
	*guard = (struct guard){.fd = ends[1], .target = shared};
	guard->target->kill_at_ms = kill_at_ms;
	guard->pid = fork();
	if (guard->pid == 0)
		run_watchdog(guard->target, ends[0]);
	(void)close(ends[0]);
	if (guard->pid > 0)
		return 0;
	(void)report_resource_error("start the watchdog process", errno);
	(void)close(guard->fd);
	(void)munmap(shared, sizeof *guard->target);
	return EXIT_OTHER;
}

void guard_set_group(struct guard *guard, pid_t group) {
	guard->target->group = group;
}

void guard_set_deadline(struct guard *guard, int64_t kill_at_ms) {
	guard->target->kill_at_ms = kill_at_ms;
}

void guard_end(struct guard *guard) {
	/* Kill the watchdog before closing the pipe, which it would interpret as the death of lockctl. */
	if (guard->pid > 0) {
		(void)kill(guard->pid, SIGKILL);
		(void)waitpid(guard->pid, NULL, 0);
	}
	(void)close(guard->fd);
	(void)munmap(guard->target, sizeof *guard->target);
}

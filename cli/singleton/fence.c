/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/singleton/fence.h"
#include "cli/base/report.h"
#include "cli/singleton/cgroup.h"
#include "cli/singleton/systemd.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <sys/prctl.h>
#include <sys/timerfd.h>
#include <sys/wait.h>
#include <unistd.h>

enum { SYSTEMD_TIMEOUT_MS = 25000, SCOPE_POLL_MS = 5 };

void fence(struct runtime *runtime) {
	struct runtime_state *state = runtime->state;
	struct systemd systemd = {.timeout_ms = SYSTEMD_TIMEOUT_MS};
	struct unit_status status = {.starting = true};
	int phase;

	state->killed = true;
	(void)runtime_advance(runtime, PHASE_OFFERED, PHASE_ENDED);
	phase = state->phase;
	if (phase == PHASE_RUNNING || phase == PHASE_FINISHED) {
		cgroup_kill(state->cgroup);
		/* A service that was starting may have been between two commands. The stop prevents the next one. */
		(void)systemd_get_status(&systemd, runtime->unit, &status);
		if (phase == PHASE_RUNNING && systemd_stop(&systemd, runtime->unit) < 0)
			report("singleton: cannot stop %s: %s", runtime->unit, systemd.error);
		if (phase == PHASE_RUNNING && (status.starting || status.active))
			cgroup_kill(state->cgroup);
		systemd_close(&systemd);
		state->phase = PHASE_ENDED;
		report("singleton: killed %s, because this host is losing or has lost the service's lock",
		       runtime->unit);
	}
	runtime_remove_environment(runtime);
}

_Noreturn static void run_watchdog(struct runtime *runtime, int timer_fd, int holder_fd) {
	struct pollfd fds[] = {{.fd = timer_fd, .events = POLLIN}, {.fd = holder_fd, .events = POLLIN}};
	struct itimerspec timer;
	sigset_t all;

	(void)sigfillset(&all);
	(void)sigprocmask(SIG_SETMASK, &all, NULL);
	(void)prctl(PR_SET_NAME, "lockctl-guard");
	while (poll(fds, sizeof fds / sizeof *fds, -1) <= 0)
		continue;
	/* The timer has an interval once it is set. If the holder never had the lock, the state is not its own. */
	if (timerfd_gettime(timer_fd, &timer) < 0 || timer.it_interval.tv_sec > 0)
		fence(runtime);
	_exit(0);
}

static int move_to_scope(const struct watchdog *watchdog, const struct runtime *runtime) {
	struct systemd systemd = {.timeout_ms = SYSTEMD_TIMEOUT_MS};
	struct unit_status status = {.has_job = true};
	char name[64], description[NAME_MAX + 32];
	int r;

	(void)snprintf(name, sizeof name, "lockd-guard-%d.scope", (int)watchdog->pid);
	(void)snprintf(description, sizeof description, "Lease watchdog for %s", runtime->unit);
	r = systemd_create_scope(&systemd, name, description, watchdog->pid);
	while (r == 0 && (r = systemd_get_status(&systemd, name, &status)) == 0 && status.has_job)
		(void)poll(NULL, 0, SCOPE_POLL_MS);
	systemd_close(&systemd);
	if (r == 0 && status.active)
		return 0;
	report("singleton: cannot start the watchdog in %s: %s", name, r < 0 ? systemd.error : "see the journal");
	return EXIT_OTHER;
}

int watchdog_start(struct watchdog *watchdog, struct runtime *runtime) {
	int ends[2];

	*watchdog = (struct watchdog){.timer_fd = timerfd_create(CLOCK_BOOTTIME, TFD_CLOEXEC)};
	if (watchdog->timer_fd < 0 || pipe2(ends, O_CLOEXEC) < 0)
		return report_resource_error("open the file descriptors for the watchdog process", errno);
	watchdog->pid = fork();
	if (watchdog->pid < 0)
		return report_resource_error("start the watchdog process", errno);
	if (watchdog->pid == 0) {
		(void)close(ends[1]);
		run_watchdog(runtime, watchdog->timer_fd, ends[0]);
	}
	/* The write end stays open until the holder exits. */
	(void)close(ends[0]);
	return move_to_scope(watchdog, runtime);
}

void watchdog_set(struct watchdog *watchdog, int64_t kill_at_ms) {
	const struct itimerspec timer = {
		.it_interval = {.tv_sec = 1},
		.it_value = {.tv_sec = kill_at_ms / 1000, .tv_nsec = kill_at_ms % 1000 * 1000000},
	};

	(void)timerfd_settime(watchdog->timer_fd, TFD_TIMER_ABSTIME, &timer, NULL); /* The arguments are valid. */
}

bool watchdog_is_alive(struct watchdog *watchdog) {
	if (watchdog->pid > 0 && waitpid(watchdog->pid, NULL, WNOHANG) != 0)
		watchdog->pid = 0;
	return watchdog->pid > 0;
}

void watchdog_end(struct watchdog *watchdog) {
	if (watchdog->pid > 0) {
		(void)kill(watchdog->pid, SIGKILL);
		(void)waitpid(watchdog->pid, NULL, 0);
	}
	watchdog->pid = 0;
}

/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/singleton/fence.h"
#include "cli/base/report.h"
#include "cli/singleton/cgroup.h"
#include "cli/singleton/process_sessions.h"
#include "cli/singleton/standby.h"
#include "cli/singleton/systemd.h"
#include "common/system/clock.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <sys/prctl.h>
#include <sys/timerfd.h>
#include <sys/wait.h>
#include <unistd.h>

enum {
	SYSTEMD_TIMEOUT_MS = 25000,
	SCOPE_POLL_MS = 5,
	ANSWER_MS_MIN = 10, /* The kill waits this long for systemd even if the lease has ended. */
	KILL_INTERVAL_MS = 10,
	/* If more passes than this find running processes, these may be forking faster than they are killed. */
	KILL_PASSES_MAX = 20,
};

struct service_kill {
	struct runtime *runtime;
	struct systemd systemd;
	struct killed_processes killed;
	int passes;        /* that have found running processes */
	bool killed_group; /* without sparing a cleanup */
};

/* Until the service has been killed, the lease limits the wait for systemd. */
static int64_t get_answer_timeout_ms(const struct runtime_state *state) {
	int64_t left_ms = state->kill_by_ms - clock_ms();

	if (state->kill_sent || left_ms > SYSTEMD_TIMEOUT_MS)
		return SYSTEMD_TIMEOUT_MS;
	return left_ms > ANSWER_MS_MIN ? left_ms : ANSWER_MS_MIN;
}

/* Sets *ret_cleanup to the process of ExecStopPost=, if that is running. Returns false if systemd does not answer in
 * time. Calls fail at once while systemd re-executes itself, so they are repeated. */
static bool ask_systemd(struct service_kill *job, struct unit_status *ret_status, pid_t *ret_cleanup) {
	struct systemd *systemd = &job->systemd;
	int r;

	systemd->deadline_ms = clock_ms() + get_answer_timeout_ms(job->runtime->state);
	for (;;) {
		r = systemd_get_status(systemd, job->runtime->unit, ret_status);
		if (r == 0 && ret_status->cleaning_up)
			r = systemd_get_control_pid(systemd, job->runtime->unit, ret_cleanup);
		if (r == 0 || clock_ms() + KILL_INTERVAL_MS >= systemd->deadline_ms)
			break;
		(void)poll(NULL, 0, KILL_INTERVAL_MS);
	}
	systemd->deadline_ms = 0;
	return r == 0;
}

/* Kills the service's current processes except ExecStopPost=. The sessions are listed before systemd is asked, so a
 * cleanup that starts after its answer is not among them. If the cleanup cannot be told from the rest, the whole group
 * is killed. Returns whether another round is needed. */
static bool kill_round(struct service_kill *job) {
	struct runtime_state *state = job->runtime->state;
	bool is_first = !state->kill_sent, answered, found = false;
	struct process_sessions sessions;
	struct unit_status status;
	enum kill_result result;
	pid_t cleanup = 0;

	process_sessions_list(&sessions, state->cgroup);
	answered = ask_systemd(job, &status, &cleanup);
	if (!state->killed) /* Another process has finished the work, and a new holder has started. */
		return false;
	if (!answered && is_first && state->kill_sent) /* Another process has killed the service, so there is time. */
		return true;

	if (!answered || sessions.incomplete) {
		cgroup_send_kill(state->cgroup);
		state->kill_sent = true;
		job->killed_group = true;
	}
	do {
		result = process_sessions_kill(&sessions, cleanup, &job->killed);
		found |= result != KILL_FOUND_NONE;
		if (result == KILL_FOUND_RUNNING && ++job->passes > KILL_PASSES_MAX) {
			cgroup_send_kill(state->cgroup);
			job->killed_group = true;
		}
	} while (result == KILL_FOUND_RUNNING && job->passes <= KILL_PASSES_MAX);
	state->kill_sent = true;

	if (found || !answered)
		return found;
	/* A service that is starting or stopping may be between two commands. */
	return state->phase == PHASE_RUNNING && !status.stopped && !status.cleaning_up &&
	       (status.has_job || !status.active);
}

static void kill_service(struct runtime *runtime) {
	struct service_kill job = {.runtime = runtime, .systemd.timeout_ms = SYSTEMD_TIMEOUT_MS};
	struct runtime_state *state = runtime->state;

	(void)kill_round(&job);
	if (state->phase == PHASE_RUNNING && state->killed) {
		(void)standby_enter(&job.systemd, runtime); /* The holder's restart repeats this. */
		if (systemd_stop(&job.systemd, runtime->unit) < 0)
			report("singleton: cannot stop %s: %s", runtime->unit, job.systemd.error);
	}
	while (kill_round(&job))
		(void)poll(NULL, 0, KILL_INTERVAL_MS);
	systemd_close(&job.systemd);
	if (state->killed)
		state->phase = PHASE_ENDED;
	report("singleton: killed %s%s, because this host is losing or has lost the service's lock", runtime->unit,
	       job.killed_group ? " and any ExecStopPost= that was already running" : "");
}

void fence(struct runtime *runtime) {
	int phase;

	runtime->state->killed = true;
	(void)runtime_advance(runtime, PHASE_OFFERED, PHASE_ENDED);
	phase = runtime->state->phase;
	if (phase == PHASE_RUNNING || phase == PHASE_FINISHED)
		kill_service(runtime);
	runtime_remove_environment(runtime);
}

[[noreturn]] static void run_watchdog(struct runtime *runtime, int timer_fd, int holder_fd) {
	struct pollfd fds[] = {{.fd = timer_fd, .events = POLLIN}, {.fd = holder_fd, .events = POLLIN}};
	struct itimerspec timer;
	sigset_t all;

	(void)sigfillset(&all);
	(void)sigprocmask(SIG_SETMASK, &all, NULL);
	(void)prctl(PR_SET_NAME, "lock-watchdog");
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

/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/singleton/gate.h"
#include "cli/base/report.h"
#include "cli/base/singleton_names.h"
#include "cli/singleton/cgroup.h"
#include "cli/singleton/standby.h"
#include "cli/singleton/systemd.h"
#include "common/system/clock.h"

#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum {
	/* Long enough to acquire a free lock, so that `systemctl start` usually reports the service's own result. It
	 * also keeps a socket unit with a pending connection below its trigger limit. */
	WAIT_MS = 1000,
	POLL_MS = 5,
	SYSTEMD_TIMEOUT_MS = 25000,
};

static bool has_prefix(const char *text, const char *prefix) {
	return !strncmp(text, prefix, strlen(prefix));
}

/* The holder connects as the service's environment and the options say. Returns NULL if out of memory. */
static char *list_settings(char **options, bool ignore_on_isolate, size_t *ret_n) {
	const char *token_file = getenv("LOCKD_BEARER_TOKEN_FILE"), *endpoints = getenv("LOCKD_ENDPOINTS");
	bool has_endpoints = false;
	char *settings = NULL;
	FILE *stream = open_memstream(&settings, ret_n);

	if (!stream)
		return NULL;
	for (; *options; options++) {
		has_endpoints |= has_prefix(*options, "--endpoints");
		(void)fprintf(stream, "%s%c", *options, '\0');
	}
	/* With --endpoints, the variable comes from the holder's environment file, which does not always exist. */
	for (char **variable = environ; *variable; variable++)
		if (has_prefix(*variable, "LOCKD_TLS_") ||
		    (has_prefix(*variable, "LOCKD_ENDPOINTS=") && !has_endpoints))
			(void)fprintf(stream, "%s%c", *variable, '\0');
	/* The holder reads the file as root, so whoever controls the service's environment must not choose its recipient. */
	if (token_file && (has_endpoints || !endpoints))
		(void)fprintf(stream, "LOCKD_BEARER_TOKEN_FILE=%s%c", token_file, '\0');
	else if (token_file && strstr(endpoints, "://"))
		report("singleton: warning: LOCKD_BEARER_TOKEN_FILE is ignored with the service's LOCKD_ENDPOINTS; pass "
		       "the URL to 'lockctl singleton --endpoints'");
	/* The holder does not read this variable. It makes the settings differ if the holder's units are outdated. */
	(void)fprintf(stream, "LOCKD_STANDBY_IGNORE_ON_ISOLATE=%d%c", ignore_on_isolate, '\0');
	if (fclose(stream) == 0)
		return settings;
	free(settings);
	return NULL;
}

static int store_settings(const struct runtime *runtime, char **options, bool ignore_on_isolate, bool *ret_changed) {
	size_t n, n_stored;
	char *settings = list_settings(options, ignore_on_isolate, &n), *stored;
	int r = 0;

	if (!settings)
		return report_resource_error("store the options of the singleton", ENOMEM);
	stored = runtime_read_settings(runtime, &n_stored);
	*ret_changed = !stored || n_stored != n || memcmp(stored, settings, n) != 0;
	if (*ret_changed)
		r = runtime_write_settings(runtime, settings, n);
	free(stored);
	free(settings);
	return r;
}

static int find_cgroup(struct systemd *systemd, const char *unit, char ret_directory[PATH_MAX]) {
	char *name;
	bool found;

	if (systemd_get_cgroup(systemd, unit, &name) < 0) {
		report("singleton: cannot ask systemd for the control group of %s: %s", unit, systemd->error);
		return EXIT_OTHER;
	}
	found = cgroup_find(name, ret_directory);
	if (!found)
		report("singleton: cannot find the control group '%s' of %s in /sys/fs/cgroup; lockctl needs it to "
		       "kill the service when the lease ends, so check the unit's mount settings",
		       name, unit);
	free(name);
	return found ? 0 : EXIT_OTHER;
}

/* systemd queues a start job even for an active unit. If the holder finished its run before that job ran, the job would
 * start another holder, and the service would run a second time. */
static int start_existing_holder(struct systemd *systemd, const char *holder_unit) {
	struct unit_status status;
	int r = systemd_get_status(systemd, holder_unit, &status);

	if (r < 0 || (status.active && !status.has_job))
		return r;
	return systemd_start(systemd, holder_unit);
}

static bool is_terminated(void) {
	sigset_t pending;

	return sigpending(&pending) == 0 && sigismember(&pending, SIGTERM);
}

/* The properties of a transient unit cannot be changed, but systemd removes the unit once it has stopped. Returns
 * -EEXIST if the unit remains, because another unit refers to it, or -EINTR if the service is being stopped. The
 * holder's job may then be waiting for that stop, which in turn waits for this process. */
static int replace_holder(struct systemd *systemd, const struct holder_units *units) {
	int64_t deadline_ms = clock_ms() + SYSTEMD_TIMEOUT_MS;
	struct unit_status status = {.has_job = true};
	int r = systemd_stop(systemd, units->holder);

	while (r == 0 && status.has_job && clock_ms() < deadline_ms && !is_terminated()) {
		(void)poll(NULL, 0, POLL_MS);
		r = systemd_get_status(systemd, units->holder, &status);
	}
	if (r < 0)
		return r;
	deadline_ms = clock_ms() + WAIT_MS;
	while ((r = systemd_create_holder(systemd, units)) == -EEXIST && clock_ms() < deadline_ms) {
		if (is_terminated())
			return -EINTR;
		(void)poll(NULL, 0, POLL_MS);
	}
	return r;
}

/* A stop of the service that was queued before the holder existed has not been passed on to it. */
static int pass_on_stop(struct systemd *systemd, const struct holder_units *units) {
	struct unit_status status;
	int r = systemd_get_status(systemd, units->service, &status);

	return r < 0 || !status.has_stop_job ? r : systemd_stop(systemd, units->holder);
}

/* `changed`: an existing holder has outdated settings. `phase` is the phase that this start has found. */
static int start_holder(struct systemd *systemd, const struct runtime *runtime, bool ignore_on_isolate, bool changed,
			int phase) {
	char program[PATH_MAX] = "";
	const struct holder_units units = {
		.service = runtime->unit,
		.holder = runtime->holder_unit,
		.standby = runtime->standby_unit,
		.program = program,
		.ignore_on_isolate = ignore_on_isolate,
	};
	/* A holder that has admitted a run exits after it, so this start needs another holder. */
	bool restart = changed || phase == PHASE_FINISHED || phase == PHASE_ENDED;
	int r = -ENOENT;

	if (readlink("/proc/self/exe", program, sizeof program - 1) < 0) {
		report("singleton: cannot read /proc/self/exe: %s; check that /proc is mounted", strerror(errno));
		return EXIT_OTHER;
	}
	/* systemd removes a holder that exits, which can happen between two calls. */
	for (int attempt = 0; attempt < 2 && r == -ENOENT; attempt++) {
		r = systemd_create_holder(systemd, &units);
		/* In PHASE_FINISHED, the holder does not exit before this process does. */
		if (r == -EEXIST && changed && phase != PHASE_FINISHED)
			r = replace_holder(systemd, &units);
		if (r == 0)
			r = pass_on_stop(systemd, &units);
		if (r == -EEXIST)
			r = (restart ? systemd_restart : start_existing_holder)(systemd, runtime->holder_unit);
	}
	runtime->state->holder_outdated = changed && r < 0;
	if (r == 0 || r == -EINTR)
		r = standby_leave(systemd, runtime);
	if (r == 0)
		return 0;
	report("singleton: cannot start %s: %s", runtime->holder_unit, systemd->error);
	return EXIT_OTHER;
}

static bool lease_allows_start(const struct runtime_state *state) {
	return !state->killed && clock_ms() < state->start_by_ms;
}

/* The wait must end well within the service's start timeout, or the service would fail on every standby host. */
static bool await_offer(struct runtime *runtime, const char cgroup[PATH_MAX], uint64_t timeout_us) {
	uint64_t limit_ms = timeout_us / 1000 / 4;
	int64_t deadline_ms = clock_ms() + (limit_ms < WAIT_MS ? (int64_t)limit_ms : WAIT_MS);

	do {
		if (runtime->state->phase == PHASE_OFFERED && lease_allows_start(runtime->state)) {
			(void)snprintf(runtime->state->cgroup, sizeof runtime->state->cgroup, "%s", cgroup);
			runtime->state->kill_sent = false;
			if (runtime_advance(runtime, PHASE_OFFERED, PHASE_RUNNING))
				return true;
		}
		(void)poll(NULL, 0, POLL_MS);
	} while (clock_ms() < deadline_ms && !is_terminated());
	return false;
}

static int admit(struct systemd *systemd, struct runtime *runtime, char **options) {
	char cgroup[PATH_MAX];
	bool changed = false, ignore_on_isolate, admitted;
	uint64_t timeout_us;
	int phase, r;

	(void)runtime_advance(runtime, PHASE_RUNNING, PHASE_FINISHED);
	if (systemd_get_flag(systemd, runtime->unit, "IgnoreOnIsolate", &ignore_on_isolate) < 0 ||
	    systemd_get_start_timeout(systemd, runtime->unit, &timeout_us) < 0) {
		report("singleton: cannot ask systemd about %s: %s; check that the unit's mount settings do not hide "
		       "/run/systemd",
		       runtime->unit, systemd->error);
		return GATE_EXIT_FAILED;
	}
	r = store_settings(runtime, options, ignore_on_isolate, &changed);
	changed |= runtime->state->holder_outdated;
	runtime->state->holder_outdated = changed; /* in case this process ends before it has replaced the holder */
	if (changed)
		(void)runtime_advance(runtime, PHASE_OFFERED, PHASE_ENDED);
	phase = runtime->state->phase;
	if (r || find_cgroup(systemd, runtime->unit, cgroup) ||
	    start_holder(systemd, runtime, ignore_on_isolate, changed, phase))
		return GATE_EXIT_FAILED;

	/* The previous holder keeps the lock until the control group, which contains this process, is empty. */
	admitted = phase != PHASE_FINISHED && await_offer(runtime, cgroup, timeout_us);
	/* If the holder has restarted during the wait, it has started the standby unit again. */
	if ((admitted ? standby_leave : standby_enter)(systemd, runtime) < 0)
		report("singleton: warning: cannot %s %s: %s", admitted ? "stop" : "start", runtime->standby_unit,
		       systemd->error);
	if (admitted)
		return 0;
	report("singleton: skipping the start of %s, because this host does not hold the lock %s; "
	       "'systemctl status %s' shows the holder",
	       runtime->unit, runtime->lock, runtime->holder_unit);
	return SINGLETON_EXIT_CLOSED;
}

int gate_admit(struct runtime *runtime, char **options) {
	struct systemd systemd = {.timeout_ms = SYSTEMD_TIMEOUT_MS};
	sigset_t term;
	int r;

	/* SIGTERM only ends the waits. The holder and the standby unit must not be left half set up. */
	(void)sigemptyset(&term);
	(void)sigaddset(&term, SIGTERM);
	(void)sigprocmask(SIG_BLOCK, &term, NULL);
	r = admit(&systemd, runtime, options);
	systemd_close(&systemd);
	return r;
}

int gate_check(const struct runtime *runtime) {
	if (runtime->state->phase == PHASE_RUNNING && lease_allows_start(runtime->state))
		return 0;
	report("singleton: refusing to start %s, because this host does not hold the lock %s; if this persists, "
	       "check whether another drop-in has cleared ExecCondition=",
	       runtime->unit, runtime->lock);
	return SINGLETON_EXIT_CLOSED;
}

/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/singleton/gate.h"
#include "cli/base/clock.h"
#include "cli/base/report.h"
#include "cli/base/singleton_names.h"
#include "cli/singleton/cgroup.h"
#include "cli/singleton/systemd.h"

#include <errno.h>
#include <poll.h>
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
	EXIT_CONDITION_FAILS = 255, /* Unlike the statuses below it, this one marks the service as failed. */
};

static bool has_prefix(const char *text, const char *prefix) {
	return !strncmp(text, prefix, strlen(prefix));
}

/* The holder connects as the service's environment and the options say. Returns NULL if out of memory. */
static char *list_settings(char **options, size_t *ret_n) {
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
	if (fclose(stream) == 0)
		return settings;
	free(settings);
	return NULL;
}

static int store_settings(const struct runtime *runtime, char **options, bool *ret_changed) {
	size_t n, n_stored;
	char *settings = list_settings(options, &n), *stored;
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

static int start_holder(struct systemd *systemd, const struct runtime *runtime, bool restart) {
	char program[PATH_MAX] = "";
	int r = -ENOENT;

	if (readlink("/proc/self/exe", program, sizeof program - 1) < 0) {
		report("singleton: cannot read /proc/self/exe: %s; check that /proc is mounted", strerror(errno));
		return EXIT_OTHER;
	}
	/* systemd removes a holder that exits, which can happen between the two calls. */
	for (int attempt = 0; attempt < 2 && r == -ENOENT; attempt++) {
		r = systemd_create_holder(systemd, runtime->holder_unit, runtime->unit, program);
		if (r == -EEXIST)
			r = (restart ? systemd_restart : start_existing_holder)(systemd, runtime->holder_unit);
	}
	if (r == 0)
		return 0;
	report("singleton: cannot start %s: %s", runtime->holder_unit, systemd->error);
	return EXIT_OTHER;
}

static bool lease_allows_start(const struct runtime_state *state) {
	return !state->killed && clock_ms() < state->start_by_ms;
}

static bool await_offer(struct runtime *runtime, const char cgroup[PATH_MAX]) {
	int64_t deadline_ms = clock_ms() + WAIT_MS;

	do {
		if (runtime->state->phase == PHASE_OFFERED && lease_allows_start(runtime->state)) {
			(void)snprintf(runtime->state->cgroup, sizeof runtime->state->cgroup, "%s", cgroup);
			if (runtime_advance(runtime, PHASE_OFFERED, PHASE_RUNNING))
				return true;
		}
		(void)poll(NULL, 0, POLL_MS);
	} while (clock_ms() < deadline_ms);
	return false;
}

int gate_admit(struct runtime *runtime, char **options) {
	struct systemd systemd = {.timeout_ms = SYSTEMD_TIMEOUT_MS};
	char cgroup[PATH_MAX];
	bool changed = false;
	int phase, r;

	r = store_settings(runtime, options, &changed);
	if (changed)
		(void)runtime_advance(runtime, PHASE_OFFERED, PHASE_ENDED);
	(void)runtime_advance(runtime, PHASE_RUNNING, PHASE_FINISHED);
	phase = runtime->state->phase;
	/* A holder that has admitted a run exits after it, so this start needs another holder. */
	if (r == 0 && (r = find_cgroup(&systemd, runtime->unit, cgroup)) == 0)
		r = start_holder(&systemd, runtime, changed || phase == PHASE_FINISHED || phase == PHASE_ENDED);
	systemd_close(&systemd);
	if (r)
		return EXIT_CONDITION_FAILS;

	/* The previous holder keeps the lock until the control group, which contains this process, is empty. */
	if (phase != PHASE_FINISHED && await_offer(runtime, cgroup))
		return 0;
	report("singleton: skipping the start of %s, because this host does not hold the lock %s; "
	       "'systemctl status %s' shows the holder",
	       runtime->unit, runtime->lock, runtime->holder_unit);
	return SINGLETON_EXIT_CLOSED;
}

int gate_check(const struct runtime *runtime) {
	if (runtime->state->phase == PHASE_RUNNING && lease_allows_start(runtime->state))
		return 0;
	report("singleton: refusing to start %s, because this host does not hold the lock %s; if this persists, "
	       "check whether another drop-in has cleared ExecCondition=",
	       runtime->unit, runtime->lock);
	return SINGLETON_EXIT_CLOSED;
}

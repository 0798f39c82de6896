/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/singleton/holder.h"
#include "cli/args/arguments.h"
#include "cli/base/report.h"
#include "cli/base/signals.h"
#include "cli/run/hold.h"
#include "cli/run/lease_monitor.h"
#include "cli/singleton/cgroup.h"
#include "cli/singleton/fence.h"
#include "cli/singleton/standby.h"
#include "cli/singleton/systemd.h"
#include "common/system/clock.h"

#include <errno.h>
#include <inttypes.h>
#include <limits.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum {
	SYSTEMD_TIMEOUT_MS = 400, /* short, because the watchdog's timer is not advanced during a call */
	RETRY_MS = 250,
	CLEANUP_POLL_MS = 5,
	CLEANUP_ANSWER_MS = 25000, /* A host whose systemd has hung must not keep the lock. */
	START_ATTEMPTS = 3,        /* A start can merge with one whose gate has just given up. */
	SETTINGS_MAX = 32,
};

struct holder {
	struct runtime *runtime;
	const struct arguments *arguments;
	struct systemd systemd;
	struct watchdog watchdog;
	struct lease *lease;
	int64_t kill_at_ms;
	int starts;      /* requested from systemd */
	bool terminated; /* by a signal */
	bool stop_sent;
	bool retry; /* the last step must be repeated even if systemd announces no change */
};

static void print_variable(FILE *stream, const char *name, const char *value) {
	(void)fprintf(stream, "%s=\"", name);
	for (; *value; value++)
		(void)fprintf(stream, "%s%c", strchr("\"\\$`", *value) ? "\\" : "", *value);
	(void)fputs("\"\n", stream);
}

static int write_environment(const struct holder *holder) {
	char token[24], tokens[sizeof holder->runtime->lock + sizeof token], *text = NULL;
	size_t n;
	FILE *stream = open_memstream(&text, &n);
	int r;

	if (!stream)
		return report_resource_error("prepare the service's environment", ENOMEM);
	(void)snprintf(token, sizeof token, "%" PRIu64, holder->lease->token);
	(void)snprintf(tokens, sizeof tokens, "%s %s", holder->runtime->lock, token);
	print_variable(stream, "LOCKD_LOCK", holder->runtime->lock);
	print_variable(stream, "LOCKD_TOKEN", token);
	print_variable(stream, "LOCKD_TOKENS", tokens);
	print_variable(stream, "LOCKD_SESSION", lockd_session_id(holder->lease->session));
	if (holder->arguments->endpoints)
		print_variable(stream, "LOCKD_ENDPOINTS", holder->arguments->endpoints);
	r = fclose(stream) == 0 ? runtime_write_environment(holder->runtime, text)
				: report_resource_error("prepare the service's environment", ENOMEM);
	free(text);
	return r;
}

/* Passes the lease's deadlines to the gate and the watchdog. Returns the milliseconds until the next check. */
static int64_t check_lease(struct holder *holder) {
	struct lease *lease = holder->lease;
	struct runtime_state *state = holder->runtime->state;
	int64_t now_ms = clock_ms(), left_ms = lockd_session_remaining_ms(lease->session), wake_ms;

	while (lease_look(lease, &wake_ms) != LADDER_NONE)
		continue;
	if (!lease->ladder.stopping && (state->killed || !watchdog_is_alive(&holder->watchdog))) {
		report("singleton: %s: the lease watchdog process has exited: stopping %s", lease->name,
		       lease->command);
		lease->ladder.stopping = true;
	}
	if (lease->held && lockd_hold_recall(lease->held) == LOCKD_TAKEN)
		left_ms = 0;

	/* A service that is stopping may take its time while the lease is renewed. The kill comes before the end of the
	 * lease, because processes need time to exit. */
	holder->kill_at_ms = now_ms + left_ms - lease->ladder.kill_after_ms / 4;
	state->kill_by_ms = holder->kill_at_ms + lease->ladder.kill_after_ms / 16;
	state->start_by_ms = lease->ladder.stopping ? 0 : now_ms + left_ms - lease->ladder.kill_after_ms;
	watchdog_set(&holder->watchdog, holder->kill_at_ms);
	return wake_ms == LADDER_NO_WAKE || wake_ms > left_ms / 4 ? left_ms / 4 : wake_ms;
}

static void request_start(struct holder *holder) {
	struct runtime *runtime = holder->runtime;
	int r = standby_check_stopped(&holder->systemd, runtime);

	if (r > 0) {
		(void)runtime_advance(runtime, PHASE_OFFERED, PHASE_ENDED);
	} else if (holder->starts < START_ATTEMPTS) {
		if (r == 0)
			r = systemd_start_for_holder(&holder->systemd, runtime->unit, runtime->holder_unit);
		if (r < 0)
			report("singleton: cannot start %s: %s", runtime->unit, holder->systemd.error);
		if (r != -ETIMEDOUT)
			holder->starts++;
	} else if (runtime_advance(runtime, PHASE_OFFERED, PHASE_ENDED)) {
		report("singleton: %s failed to start, so this host releases the lock %s and will not request it "
		       "again; check 'systemctl status %s', then restart the service",
		       runtime->unit, runtime->lock, runtime->unit);
	}
}

/* Takes the step that the phase and the service's status require. */
static void step(struct holder *holder) {
	struct runtime *runtime = holder->runtime;
	struct runtime_state *state = runtime->state;
	bool must_stop = holder->terminated || holder->lease->ladder.stopping;
	int phase = state->phase; /* Read before the status, which could otherwise predate the admission. */
	struct unit_status status;

	holder->retry = true;
	if (state->killed || clock_ms() >= holder->kill_at_ms) {
		fence(runtime);
		return;
	}
	if (phase == PHASE_OFFERED && must_stop) {
		(void)runtime_advance(runtime, PHASE_OFFERED, PHASE_ENDED);
		return;
	}
	if (phase == PHASE_ENDED || systemd_get_status(&holder->systemd, runtime->unit, &status) < 0)
		return;

	if (phase == PHASE_OFFERED) {
		/* A short job may have been admitted and have finished since the phase was read. */
		if (!status.has_job && state->phase == PHASE_OFFERED)
			request_start(holder);
	} else if (status.stopped || (phase == PHASE_FINISHED && cgroup_is_empty(state->cgroup))) {
		/* With KillMode=process, systemd leaves the children of a stopped service running. */
		cgroup_kill(state->cgroup);
		state->phase = PHASE_ENDED;
	} else if (phase == PHASE_RUNNING) {
		if (must_stop && !holder->stop_sent) {
			(void)standby_enter(&holder->systemd, runtime); /* The holder's restart repeats this. */
			holder->stop_sent = systemd_stop(&holder->systemd, runtime->unit) == 0;
		}
		holder->retry = must_stop && !holder->stop_sent;
	}
}

/* Waits for a signal, a change of the lease or of the service, or the timeout. */
static void await_event(struct holder *holder, const struct signals *signals, int wake_fd, int64_t wait_ms) {
	int64_t deadline_ms = clock_ms() + wait_ms;
	uint64_t count;

	while (!systemd_unit_changed(&holder->systemd, holder->runtime->unit) && wait_ms > 0) {
		struct pollfd fds[] = {{.fd = signals->fd, .events = POLLIN},
				       {.fd = wake_fd, .events = POLLIN},
				       {.fd = systemd_fd(&holder->systemd), .events = POLLIN}};

		(void)poll(fds, sizeof fds / sizeof *fds, (int)wait_ms);
		if (fds[1].revents)
			(void)!read(wake_fd, &count, sizeof count);
		if (fds[0].revents || fds[1].revents)
			return;
		wait_ms = deadline_ms - clock_ms();
	}
}

/* fence() returns while ExecStopPost= may still run. The lock is kept until that ends, or until the lease does. */
static void await_cleanup(struct holder *holder) {
	int64_t give_up_ms = clock_ms() + CLEANUP_ANSWER_MS;

	while (lockd_session_remaining_ms(holder->lease->session) > 0 && clock_ms() < give_up_ms) {
		struct unit_status status = {.cleaning_up = true};

		/* The group is also empty between two commands, so only systemd knows whether the cleanup has ended. */
		if (!cgroup_is_empty(holder->runtime->state->cgroup) ||
		    systemd_get_status(&holder->systemd, holder->runtime->unit, &status) == 0) {
			if (!status.cleaning_up)
				return;
			give_up_ms = clock_ms() + CLEANUP_ANSWER_MS;
		}
		(void)poll(NULL, 0, CLEANUP_POLL_MS);
	}
}

static int run_service(void *user, struct lease *lease, struct signals *signals, int wake_fd) {
	struct holder *holder = user;
	struct runtime_state *state = holder->runtime->state;
	int r;

	holder->lease = lease;
	r = write_environment(holder);
	if (r)
		return r;
	(void)check_lease(holder);
	state->cgroup[0] = '\0';
	state->phase = PHASE_OFFERED;
	for (;;) {
		int64_t wait_ms = check_lease(holder);

		if (signals_next_end(signals))
			holder->terminated = true;
		step(holder);
		if (state->phase == PHASE_ENDED)
			break;
		await_event(holder, signals, wake_fd, holder->retry && wait_ms > RETRY_MS ? RETRY_MS : wait_ms);
	}
	watchdog_end(&holder->watchdog);
	lease->started = state->cgroup[0] != '\0';
	if (lease->started && state->killed)
		await_cleanup(holder);
	runtime_remove_environment(holder->runtime);
	lease->ladder.stopping |= state->killed;
	return lease->ladder.stopping ? EXIT_LEASE_LOST : 0;
}

/* Sets the variables and parses the options that the gate stored. The result points into `settings` and `argv`. */
static int parse_settings(char *settings, size_t n, char **argv, struct arguments *ret) {
	int argc = 0;

	while (argv[argc])
		argc++;
	settings[n] = '\0';
	for (char *word = settings; word < settings + n; word += strlen(word) + 1) {
		if (argc == SETTINGS_MAX) {
			report("singleton: the drop-in has too many options; regenerate it with 'lockctl singleton'");
			return EXIT_USAGE;
		}
		if (strncmp(word, "LOCKD_", strlen("LOCKD_")) != 0)
			argv[argc++] = word;
		else if (putenv(word) != 0)
			return report_resource_error("set an environment variable", errno);
	}
	return arguments_parse(argc, argv, ret);
}

int holder_run(struct runtime *runtime) {
	/* Static, because the environment points into it until the process exits. */
	static char *settings;
	char program[] = "lockctl", verb[] = "singleton", *argv[SETTINGS_MAX + 1] = {program, verb, runtime->lock};
	char *command[] = {(char *)runtime->unit, NULL};
	char host[HOST_NAME_MAX + 1] = ""; /* the lock's value, by which `recall --to` chooses this host */
	struct arguments arguments = {0};
	struct holder holder = {.runtime = runtime, .arguments = &arguments, .systemd.timeout_ms = SYSTEMD_TIMEOUT_MS};
	size_t n;
	int r;

	fence(runtime); /* in case an earlier holder, its watchdog and its ExecStopPost= were all killed */
	runtime->state->phase = PHASE_WAITING;
	runtime->state->killed = false;

	settings = runtime_read_settings(runtime, &n);
	if (!settings) {
		report("singleton: cannot read the settings of %s: %s; restart that service", runtime->unit,
		       strerror(errno));
		return EXIT_OTHER;
	}
	r = parse_settings(settings, n, argv, &arguments);
	if (r)
		return r;
	(void)gethostname(host, sizeof host);
	arguments.command = command;
	arguments.given[OPTION_NOTIFY] = true;
	if (arguments.once_per_ms > 0)
		arguments.conflict_exit_code = 0; /* Another host has run the job. */

	r = watchdog_start(&holder.watchdog, runtime);
	if (r == 0)
		r = hold_run_task(&arguments, host, run_service, &holder);
	watchdog_end(&holder.watchdog);
	systemd_close(&holder.systemd);
	return r;
}

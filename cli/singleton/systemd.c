/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/singleton/systemd.h"
#include "common/system/clock.h"

#include <errno.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <systemd/sd-bus.h>
#include <unistd.h>

#define BUS_NAME "org.freedesktop.systemd1"
#define MANAGER_PATH "/org/freedesktop/systemd1"
#define UNIT_PATH_PREFIX MANAGER_PATH "/unit"

void systemd_close(struct systemd *systemd) {
	systemd->bus = sd_bus_close_unref(systemd->bus);
}

static int64_t get_timeout_ms(const struct systemd *systemd) {
	int64_t timeout_ms = systemd->deadline_ms ? systemd->deadline_ms - clock_ms() : systemd->timeout_ms;

	return timeout_ms > 0 ? timeout_ms : 1; /* 0 would select the default of libsystemd. */
}

/* sd_bus_call() would wait for the handshake without regard to its own timeout. */
static int connect_bus(struct systemd *systemd) {
	int64_t deadline_ms = clock_ms() + get_timeout_ms(systemd);
	int r = 0;

	if (systemd->bus && sd_bus_is_open(systemd->bus) <= 0)
		systemd_close(systemd);
	if (!systemd->bus && (r = sd_bus_new(&systemd->bus)) >= 0 &&
	    (r = sd_bus_set_address(systemd->bus, "unix:path=/run/systemd/private")) >= 0)
		r = sd_bus_start(systemd->bus);
	while (r >= 0 && sd_bus_is_ready(systemd->bus) <= 0) {
		int64_t left_ms = deadline_ms - clock_ms();

		if (left_ms <= 0)
			return -ETIMEDOUT;
		r = sd_bus_process(systemd->bus, NULL);
		if (r == 0)
			r = sd_bus_wait(systemd->bus, (uint64_t)left_ms * 1000);
	}
	if (r < 0)
		systemd_close(systemd);
	return r;
}

/* The variable arguments are those of sd_bus_message_append(). `ret_reply` may be NULL. */
static int call(struct systemd *systemd, const char *path, const char *interface, const char *method,
		sd_bus_message **ret_reply, const char *types, ...) {
	sd_bus_error error = SD_BUS_ERROR_NULL;
	sd_bus_message *message = NULL;
	va_list arguments;
	int r;

	va_start(arguments, types);
	if ((r = connect_bus(systemd)) >= 0 &&
	    (r = sd_bus_message_new_method_call(systemd->bus, &message, BUS_NAME, path, interface, method)) >= 0 &&
	    (r = sd_bus_message_appendv(message, types, arguments)) >= 0)
		r = sd_bus_call(systemd->bus, message, (uint64_t)get_timeout_ms(systemd) * 1000, &error, ret_reply);
	va_end(arguments);
	if (r < 0)
		(void)snprintf(systemd->error, sizeof systemd->error, "%s",
			       error.message ? error.message : strerror(-r));
	if (sd_bus_error_has_name(&error, BUS_NAME ".UnitExists"))
		r = -EEXIST;
	if (sd_bus_error_has_name(&error, BUS_NAME ".NoSuchUnit"))
		r = -ENOENT;
	if (sd_bus_error_has_name(&error, SD_BUS_ERROR_UNKNOWN_PROPERTY))
		r = -EOPNOTSUPP;
	sd_bus_error_free(&error);
	(void)sd_bus_message_unref(message);
	return r < 0 ? r : 0;
}

#define CALL_MANAGER(systemd, ...) call(systemd, MANAGER_PATH, BUS_NAME ".Manager", __VA_ARGS__)

int systemd_get_status(struct systemd *systemd, const char *unit, struct unit_status *ret) {
	const char *state, *substate, *job_type;
	sd_bus_message *reply;
	uint32_t job;
	int r;

	r = CALL_MANAGER(systemd, "ListUnitsByNames", &reply, "as", 1, unit);
	if (r < 0)
		return r;
	r = sd_bus_message_read(reply, "a(ssssssouso)", 1, NULL, NULL, NULL, &state, &substate, NULL, NULL, &job,
				&job_type, NULL);
	if (r >= 0) {
		bool restarts = !strncmp(substate, "auto-restart", strlen("auto-restart"));

		*ret = (struct unit_status){
			.active = !strcmp(state, "active"),
			.cleaning_up = !strcmp(substate, "stop-post"),
			.stopped = !strcmp(state, "inactive") || !strcmp(state, "failed") || restarts,
			.has_job = job != 0,
			.has_stop_job = !strcmp(job_type, "stop"),
		};
	}
	(void)sd_bus_message_unref(reply);
	return r < 0 ? r : 0;
}

/* Leaves *ret_reply positioned at the value. The caller releases it, also on failure. */
static int get_property(struct systemd *systemd, const char *unit, const char *interface, const char *property,
			sd_bus_message **ret_reply) {
	char *path = NULL;
	int r;

	if ((r = sd_bus_path_encode(UNIT_PATH_PREFIX, unit, &path)) >= 0 &&
	    (r = call(systemd, path, "org.freedesktop.DBus.Properties", "Get", ret_reply, "ss", interface, property)) >=
		    0)
		r = sd_bus_message_enter_container(*ret_reply, 'v', NULL);
	free(path);
	return r < 0 ? r : 0;
}

static int get_number(struct systemd *systemd, const char *unit, const char *interface, const char *property, char type,
		      void *ret) {
	sd_bus_message *reply = NULL;
	int r = get_property(systemd, unit, interface, property, &reply);

	if (r == 0)
		r = sd_bus_message_read_basic(reply, type, ret);
	(void)sd_bus_message_unref(reply);
	return r < 0 ? r : 0;
}

int systemd_get_cgroup(struct systemd *systemd, const char *service, char **ret) {
	sd_bus_message *reply = NULL;
	char *copy = NULL;
	const char *name;
	int r;

	if ((r = get_property(systemd, service, BUS_NAME ".Service", "ControlGroup", &reply)) >= 0 &&
	    (r = sd_bus_message_read(reply, "s", &name)) >= 0)
		copy = strdup(name);
	(void)sd_bus_message_unref(reply);
	if (!copy)
		return r < 0 ? r : -ENOMEM;
	*ret = copy;
	return 0;
}

int systemd_get_control_pid(struct systemd *systemd, const char *service, pid_t *ret) {
	uint32_t pid = 0;
	int r = get_number(systemd, service, BUS_NAME ".Service", "ControlPID", 'u', &pid);

	if (r == 0)
		*ret = (pid_t)pid;
	return r;
}

int systemd_get_start_timeout(struct systemd *systemd, const char *service, uint64_t *ret_us) {
	return get_number(systemd, service, BUS_NAME ".Service", "TimeoutStartUSec", 't', ret_us);
}

int systemd_get_flag(struct systemd *systemd, const char *unit, const char *property, bool *ret) {
	int flag = 0, r = get_number(systemd, unit, BUS_NAME ".Unit", property, 'b', &flag);

	if (r == 0)
		*ret = flag;
	return r;
}

int systemd_get_timestamp(struct systemd *systemd, const char *unit, const char *property, uint64_t *ret) {
	return get_number(systemd, unit, BUS_NAME ".Unit", property, 't', ret);
}

int systemd_visit_dependencies(struct systemd *systemd, const char *unit, const char *property, systemd_visit_fn *visit,
			       void *user) {
	sd_bus_message *reply = NULL;
	const char *other;
	int r = get_property(systemd, unit, BUS_NAME ".Unit", property, &reply);

	if (r == 0 && (r = sd_bus_message_enter_container(reply, 'a', "s")) >= 0)
		while ((r = sd_bus_message_read(reply, "s", &other)) > 0 && (r = visit(user, other)) == 0)
			continue;
	(void)sd_bus_message_unref(reply);
	return r == -EOPNOTSUPP ? 0 : r;
}

int systemd_start(struct systemd *systemd, const char *unit) {
	return CALL_MANAGER(systemd, "StartUnit", NULL, "ss", unit, "fail");
}

int systemd_restart(struct systemd *systemd, const char *unit) {
	return CALL_MANAGER(systemd, "RestartUnit", NULL, "ss", unit, "fail");
}

int systemd_start_alone(struct systemd *systemd, const char *unit) {
	return CALL_MANAGER(systemd, "StartUnit", NULL, "ss", unit, "ignore-dependencies");
}

int systemd_stop(struct systemd *systemd, const char *unit) {
	return CALL_MANAGER(systemd, "StopUnit", NULL, "ss", unit, "ignore-dependencies");
}

/* A short-lived unit puts both jobs into one transaction, in which Requisite= conflicts with the holder's stop. */
int systemd_start_for_holder(struct systemd *systemd, const char *service, const char *holder) {
	char name[64], description[320];

	(void)snprintf(name, sizeof name, "lockd-start-%d-%lld.service", (int)getpid(), (long long)clock_ms());
	(void)snprintf(description, sizeof description, "Start request for %s", service);
	/* clang-format off */
	return CALL_MANAGER(systemd, "StartTransientUnit", NULL, "ssa(sv)a(sa(sv))", name, "fail", 7,
			    "Description", "s", description,
			    "Requires", "as", 1, service,
			    "Requisite", "as", 1, holder,
			    "DefaultDependencies", "b", 0,
			    "CollectMode", "s", "inactive-or-failed",
			    "Type", "s", "oneshot",
			    "ExecStart", "a(sasb)", 1, "true", 1, "true", 1,
			    0);
	/* clang-format on */
}

int systemd_create_holder(struct systemd *systemd, const struct holder_units *units) {
	const char *service = units->service, *program = units->program;
	char description[320], standby_description[320];

	(void)snprintf(description, sizeof description, "Lock holder for %s", service);
	(void)snprintf(standby_description, sizeof standby_description, "Standby state of %s", service);
	/* PartOf= and Before= make `systemctl stop` and `restart` stop the service first, and then the holder. The
	 * standby unit has ExecStop= only because systemd rejects a service without any command. */
	/* clang-format off */
	return CALL_MANAGER(systemd, "StartTransientUnit", NULL, "ssa(sv)a(sa(sv))", units->holder, "fail", 15,
			    "Description", "s", description,
			    "PartOf", "as", 2, service, units->standby,
			    "Wants", "as", 1, units->standby,
			    "Before", "as", 1, service,
			    "After", "as", 2, "network.target", "lockd.service",
			    "IgnoreOnIsolate", "b", 1,
			    "CollectMode", "s", "inactive-or-failed",
			    "StartLimitIntervalUSec", "t", UINT64_C(0),
			    "Type", "s", "notify",
			    "ExecStart", "a(sasb)", 1, program, 3, program, "hold", service, 0,
			    "ExecStopPost", "a(sasb)", 1, program, 3, program, "fence", service, 0,
			    "KillMode", "s", "mixed",
			    "OOMScoreAdjust", "i", -900,
			    "Restart", "s", "on-failure",
			    "RestartUSec", "t", UINT64_C(1000000),
			    1, units->standby, 10,
			    "Description", "s", standby_description,
			    "PartOf", "as", 1, units->holder,
			    "StopWhenUnneeded", "b", 1,
			    "IgnoreOnIsolate", "b", units->ignore_on_isolate,
			    "DefaultDependencies", "b", 0,
			    "CollectMode", "s", "inactive-or-failed",
			    "StartLimitIntervalUSec", "t", UINT64_C(0),
			    "Type", "s", "oneshot",
			    "RemainAfterExit", "b", 1,
			    "ExecStop", "a(sasb)", 1, "true", 1, "true", 1);
	/* clang-format on */
}

int systemd_create_scope(struct systemd *systemd, const char *name, const char *description, pid_t pid) {
	/* Without default dependencies, the scope is not stopped at the beginning of a shutdown. */
	/* clang-format off */
	return CALL_MANAGER(systemd, "StartTransientUnit", NULL, "ssa(sv)a(sa(sv))", name, "fail", 4,
			    "Description", "s", description,
			    "PIDs", "au", 1, (uint32_t)pid,
			    "DefaultDependencies", "b", 0,
			    "CollectMode", "s", "inactive-or-failed",
			    0);
	/* clang-format on */
}

int systemd_fd(const struct systemd *systemd) {
	return systemd->bus ? sd_bus_get_fd(systemd->bus) : -1;
}

/* systemd sends all its signals to a private connection, without a subscription. */
bool systemd_unit_changed(struct systemd *systemd, const char *unit) {
	sd_bus_message *message = NULL;
	bool changed = false;
	int r = 0;

	while (systemd->bus && (r = sd_bus_process(systemd->bus, &message)) > 0) {
		const char *path = message ? sd_bus_message_get_path(message) : NULL;
		char *name = NULL;

		if (path && sd_bus_path_decode(path, UNIT_PATH_PREFIX, &name) > 0 && !strcmp(name, unit))
			changed = true;
		free(name);
		message = sd_bus_message_unref(message);
	}
	if (r < 0)
		systemd_close(systemd);
	return changed || r < 0;
}

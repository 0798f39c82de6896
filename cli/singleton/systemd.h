/* SPDX-License-Identifier: Apache-2.0 */
/* Calls to systemd. Like systemctl, they use its private socket, which needs no D-Bus daemon. Each call connects if
 * necessary, so a connection survives `systemctl daemon-reexec`. Functions return a negative errno value on failure,
 * with a description in `error`. */
#ifndef CLI_SINGLETON_SYSTEMD_H
#define CLI_SINGLETON_SYSTEMD_H

#include <stdint.h>
#include <sys/types.h>

struct systemd {
	int timeout_ms;      /* of each call */
	int64_t deadline_ms; /* by clock_ms(); unless it is 0, it replaces the timeout */
	struct sd_bus *bus;
	char error[512];
};

struct unit_status {
	bool active;
	bool cleaning_up; /* ExecStopPost= is running */
	bool stopped;     /* inactive, failed, or waiting for an automatic restart */
	bool has_job, has_stop_job;
};

void systemd_close(struct systemd *systemd);

int systemd_get_status(struct systemd *systemd, const char *unit, struct unit_status *ret);

/* The caller frees *ret. */
int systemd_get_cgroup(struct systemd *systemd, const char *service, char **ret);

/* Gets the process of the running command other than ExecStart=, or 0. */
int systemd_get_control_pid(struct systemd *systemd, const char *service, pid_t *ret);

/* Gets TimeoutStartSec=, which applies to each command of a start. UINT64_MAX: no limit. */
int systemd_get_start_timeout(struct systemd *systemd, const char *service, uint64_t *ret_us);

/* These functions read a property that all types of units have. */
int systemd_get_flag(struct systemd *systemd, const char *unit, const char *property, bool *ret);
int systemd_get_timestamp(struct systemd *systemd, const char *unit, const char *property, uint64_t *ret);

/* Calls `visit` for each unit in a dependency list such as "BindsTo", until it returns a value other than 0, and
 * returns that value. A list that this version of systemd does not support is empty. */
typedef int systemd_visit_fn(void *user, const char *other_unit);
int systemd_visit_dependencies(struct systemd *systemd, const char *unit, const char *property, systemd_visit_fn *visit,
			       void *user);

/* These functions queue a job and do not wait for it. A start or restart fails rather than cancel a queued stop. The
 * jobs of systemd_start_alone() and systemd_stop() replace any queued job, and are not propagated to other units.
 * -ENOENT: the unit does not exist. */
int systemd_start(struct systemd *systemd, const char *unit);
int systemd_restart(struct systemd *systemd, const char *unit);
int systemd_start_alone(struct systemd *systemd, const char *unit);
int systemd_stop(struct systemd *systemd, const char *unit);

/* Like systemd_start(), but also fails if a stop of the unit `holder` is queued. The check and the start are atomic. */
int systemd_start_for_holder(struct systemd *systemd, const char *service, const char *holder);

struct holder_units {
	const char *service, *holder, *standby; /* unit names */
	const char *program;                    /* holds the lock */
	bool ignore_on_isolate;                 /* the service's setting */
};

/* Creates and starts the transient units of the holder and of standby.h. -EEXIST: they exist. */
int systemd_create_holder(struct systemd *systemd, const struct holder_units *units);

/* Moves the process into a new scope unit. */
int systemd_create_scope(struct systemd *systemd, const char *name, const char *description, pid_t pid);

/* Returns a descriptor that becomes readable when systemd announces a change of any unit, or -1 if not connected. */
int systemd_fd(const struct systemd *systemd);

/* Reads the pending announcements, and returns whether `unit` may have changed. */
bool systemd_unit_changed(struct systemd *systemd, const char *unit);

#endif

/* SPDX-License-Identifier: Apache-2.0 */
/* Calls to systemd. Like systemctl, they use its private socket, which needs no D-Bus daemon. Each call connects if
 * necessary, so a connection survives `systemctl daemon-reexec`. Functions return a negative errno value on failure,
 * with a description in `error`. */
#ifndef CLI_SINGLETON_SYSTEMD_H
#define CLI_SINGLETON_SYSTEMD_H

#include <stdbool.h>
#include <sys/types.h>

struct systemd {
	int timeout_ms; /* of each call */
	struct sd_bus *bus;
	char error[512];
};

struct unit_status {
	bool starting, active;
	bool stopped; /* inactive, failed, or waiting for an automatic restart */
	bool has_job;
};

void systemd_close(struct systemd *systemd);

int systemd_get_status(struct systemd *systemd, const char *unit, struct unit_status *ret);

/* The caller frees *ret. */
int systemd_get_cgroup(struct systemd *systemd, const char *service, char **ret);

/* These functions queue a job and do not wait for it. A start or restart fails rather than cancel a queued stop. A stop
 * is not propagated to other units, in particular not to the holder. -ENOENT: the unit does not exist. */
int systemd_start(struct systemd *systemd, const char *unit);
int systemd_restart(struct systemd *systemd, const char *unit);
int systemd_stop(struct systemd *systemd, const char *unit);

/* Creates and starts the transient unit `name`, in which `program` holds the lock of `service`. -EEXIST: it exists. */
int systemd_create_holder(struct systemd *systemd, const char *name, const char *service, const char *program);

/* Moves the process into a new scope unit. */
int systemd_create_scope(struct systemd *systemd, const char *name, const char *description, pid_t pid);

/* Returns a descriptor that becomes readable when systemd announces a change of any unit, or -1 if not connected. */
int systemd_fd(const struct systemd *systemd);

/* Reads the pending announcements, and returns whether `unit` may have changed. */
bool systemd_unit_changed(struct systemd *systemd, const char *unit);

#endif

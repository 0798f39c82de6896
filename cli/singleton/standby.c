/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/singleton/standby.h"
#include "cli/base/report.h"

#include <errno.h>

/* The standby unit does not exist if the holder has exited, or if an earlier version created the holder. */
int standby_enter(struct systemd *systemd, const struct runtime *runtime) {
	int r = systemd_start_alone(systemd, runtime->standby_unit);

	return r == -ENOENT ? 0 : r;
}

int standby_leave(struct systemd *systemd, const struct runtime *runtime) {
	int r = systemd_stop(systemd, runtime->standby_unit);

	return r == -ENOENT ? 0 : r;
}

struct check {
	struct systemd *systemd;
	const struct runtime *runtime;
};

static int report_stopped(const struct check *check, const char *subject, const char *reason) {
	report("singleton: not starting %s, because %s %s; this host does not request the lock %s until the service is "
	       "started again",
	       check->runtime->unit, subject, reason, check->runtime->lock);
	return 1;
}

static int check_bound(void *user, const char *other) {
	const struct check *check = user;
	struct unit_status status;
	int r = systemd_get_status(check->systemd, other, &status);

	if (r < 0 || !status.stopped || status.has_job)
		return r;
	return report_stopped(check, other, "has stopped");
}

/* Unlike a unit in BindsTo=, this unit may have been inactive all along. */
static int check_propagating(void *user, const char *other) {
	const struct check *check = user;
	uint64_t stopped_us, queued_us;
	int r;

	if ((r = systemd_get_timestamp(check->systemd, other, "InactiveEnterTimestampMonotonic", &stopped_us)) < 0 ||
	    (r = systemd_get_timestamp(check->systemd, check->runtime->unit, "InactiveExitTimestampMonotonic",
				       &queued_us)) < 0)
		return r;
	return stopped_us > queued_us ? check_bound(user, other) : 0;
}

/* A mount or a device can become active without a job. */
static int check_conflicting(void *user, const char *other) {
	const struct check *check = user;
	struct unit_status status;
	int r = systemd_get_status(check->systemd, other, &status);

	if (r < 0 || !status.active || status.has_job)
		return r;
	return report_stopped(check, other, "is active and conflicts with it");
}

static int is_in_use(void *user, const char *other) {
	const struct check *check = user;
	struct unit_status status;
	int r = systemd_get_status(check->systemd, other, &status);

	return r < 0 ? r : !status.stopped || status.has_job;
}

static int check_unneeded(struct check *check) {
	static const char *const users[] = {"WantedBy", "RequiredBy", "RequisiteOf", "BoundBy", "UpheldBy"};
	bool stops;
	int r = systemd_get_flag(check->systemd, check->runtime->unit, "StopWhenUnneeded", &stops);

	if (r < 0 || !stops)
		return r;
	for (size_t i = 0; r == 0 && i < sizeof users / sizeof *users; i++)
		r = systemd_visit_dependencies(check->systemd, check->runtime->unit, users[i], is_in_use, check);
	if (r == 0)
		return report_stopped(check, "it", "has StopWhenUnneeded=yes and no active unit needs it");
	return r < 0 ? r : 0;
}

int standby_check_stopped(struct systemd *systemd, const struct runtime *runtime) {
	static const struct {
		const char *property;
		systemd_visit_fn *check;
	} lists[] = {
		{"BindsTo", check_bound},
		{"StopPropagatedFrom", check_propagating},
		{"Conflicts", check_conflicting},
		{"ConflictedBy", check_conflicting},
	};
	struct check check = {.systemd = systemd, .runtime = runtime};
	int r = 0;

	for (size_t i = 0; r == 0 && i < sizeof lists / sizeof *lists; i++)
		r = systemd_visit_dependencies(systemd, runtime->unit, lists[i].property, lists[i].check, &check);
	return r ? r : check_unneeded(&check);
}

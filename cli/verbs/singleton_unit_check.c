/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/verbs/singleton_unit_check.h"
#include "cli/args/arguments.h"
#include "cli/args/mistakes.h"
#include "cli/base/report.h"
#include "cli/base/singleton_names.h"
#include "cli/verbs/singleton_mount_check.h"
#include "common/text/text_file.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define SUFFIX ".service"

static bool ends_with(const char *text, const char *end) {
	size_t n = strlen(text), n_end = strlen(end);

	return n >= n_end && !strcmp(text + n - n_end, end);
}

int singleton_unit_name(const char *given, char ret_unit[UNIT_NAME_BYTES]) {
	size_t n = (size_t)snprintf(ret_unit, UNIT_NAME_BYTES, "%s%s", given, strchr(given, '.') ? "" : SUFFIX);

	if (n + strlen(SINGLETON_HOLDER_PREFIX) >= UNIT_NAME_BYTES) {
		report("singleton: SERVICE is too long: %zu bytes; the maximum is %zu", n,
		       UNIT_NAME_BYTES - sizeof SINGLETON_HOLDER_PREFIX);
		return EXIT_USAGE;
	}
	if (*given && *given != '-' && *given != '.' && ends_with(ret_unit, SUFFIX) && unit_name_is_plain(ret_unit))
		return 0;
	report("singleton: SERVICE '%s': invalid service name; expected a name such as worker or worker.service",
	       given);
	return EXIT_USAGE;
}

static bool accepts_gate_status(const struct unit_properties *service) {
	char status[8];

	/* No other exit status or signal name contains these three digits. */
	(void)snprintf(status, sizeof status, "%d", SINGLETON_EXIT_CLOSED);
	return strstr(unit_property(service, "SuccessExitStatus"), status) != NULL;
}

/* Returns the end of a sentence about the service, or NULL if the service can be protected. */
static const char *find_obstacle(const struct unit_properties *service) {
	if (unit_property_is(service, "LoadState", "not-found"))
		return "does not exist; check the name, and that the service is installed";
	if (!unit_property_is(service, "LoadState", "loaded"))
		return "is masked or has an invalid setting; 'systemctl status' shows the reason";
	if (unit_property_is(service, "Type", "oneshot") && unit_property_is(service, "RemainAfterExit", "yes"))
		return "has Type=oneshot and RemainAfterExit=yes, so it leaves no process for lockctl to kill when "
		       "the lease ends; specify the service that runs the daemon instead";
	if ((*unit_property(service, "RootDirectory") || *unit_property(service, "RootImage")) &&
	    !unit_property_is(service, "RootDirectoryStartOnly", "yes"))
		return "has its own root directory (RootDirectory= or RootImage=), which prevents lockctl from "
		       "checking the lock before the service starts; set RootDirectoryStartOnly=yes";
	if (unit_property_is(service, "RefuseManualStart", "yes") ||
	    unit_property_is(service, "RefuseManualStop", "yes"))
		return "cannot be started or stopped manually, but lockctl must be able to do both; remove "
		       "RefuseManualStart= and RefuseManualStop=";
	if (accepts_gate_status(service))
		return "could start without the lock: lockctl blocks a start by exiting with status 199, which this "
		       "service treats as success; remove 199 from SuccessExitStatus=";
	return NULL;
}

static bool resets_condition(const char *text) {
	for (const char *key = text; (key = strstr(key, "ExecCondition")); key++) {
		const char *before = key, *after = key + strlen("ExecCondition");

		while (before > text && strchr(" \t", before[-1]))
			before--;
		after += strspn(after, " \t");
		if ((before == text || before[-1] == '\n') && *after == '=' &&
		    strchr("\n", after[1 + strspn(after + 1, " \t\r")]))
			return true;
	}
	return false;
}

static int check_file(const char *unit, const char *path, bool is_drop_in) {
	const char *slash = strrchr(path, '/');
	/* systemd reads drop-ins in the order of their names. lockd.conf is exempt, because the output replaces it. */
	int order = is_drop_in && slash ? strcmp(slash + 1, "lockd.conf") : -1, r = EXIT_OTHER;
	size_t n;
	char *text = order != 0 ? text_file_read(path, &n) : NULL;

	if (!text)
		return 0;
	text[n] = '\0';
	/* A command that acquires the service's lock itself would wait for the holder forever. */
	if (strstr(text, "lockctl lock " SINGLETON_LOCK_PREFIX "%N"))
		report("singleton: the file %s already wraps %s in 'lockctl lock'; remove that ExecStart= line, run "
		       "'systemctl daemon-reload', and try again",
		       path, unit);
	else if (order > 0 && resets_condition(text))
		report("singleton: the file %s resets ExecCondition=, which would remove the command that acquires the "
		       "lock of %s; remove that line or give the file a name that sorts before lockd.conf, run "
		       "'systemctl daemon-reload', and try again",
		       path, unit);
	else
		r = 0;
	free(text);
	return r;
}

static int check_files(const char *unit, const struct unit_properties *service) {
	char *paths = strdup(unit_property(service, "DropInPaths")), *rest = paths;
	int r;

	if (!paths)
		return report_resource_error("list the service's drop-ins", ENOMEM);
	r = check_file(unit, unit_property(service, "FragmentPath"), false);
	while (r == 0 && rest)
		r = check_file(unit, strsep(&rest, " "), true);
	free(paths);
	return r;
}

/* The holder starts after these units and before the service; see systemd_create_holder(). */
static bool precedes_holder(const char *unit) {
	return !strcmp(unit, "sysinit.target") || !strcmp(unit, "basic.target") || !strcmp(unit, "network.target") ||
	       !strcmp(unit, "lockd.service");
}

struct order_search {
	char (*visited)[UNIT_NAME_BYTES];
	size_t n_visited;
	char found[UNIT_NAME_BYTES]; /* a unit that precedes the holder, or "" */
	char first[UNIT_NAME_BYTES]; /* the service's own dependency that leads to it */
};

/* Follows Before= from a unit until it reaches one that precedes the holder. */
static int search_order(struct order_search *search, const struct unit_properties *from) {
	const char *names = unit_property(from, "Before");
	int r = 0;

	while (r == 0 && *names && !*search->found) {
		size_t length = strcspn(names, " "), i = 0;
		struct unit_properties next = {0};
		char name[UNIT_NAME_BYTES] = "";
		void *visited;

		/* systemctl quotes a name that has a backslash, and doubles the backslash. */
		for (size_t j = 0, n = 0; j < length && n < sizeof name - 1; j++) {
			if (*names == '"' && names[j] == '\\')
				j++;
			if (names[j] != '"')
				name[n++] = names[j];
		}
		names += length + (names[length] == ' ');
		while (i < search->n_visited && strcmp(search->visited[i], name) != 0)
			i++;
		if (i < search->n_visited)
			continue;
		visited = reallocarray(search->visited, i + 1, sizeof name);
		if (!visited)
			return report_resource_error("follow the service's ordering dependencies", ENOMEM);
		search->visited = visited;
		memcpy(search->visited[search->n_visited++], name, sizeof name);

		if (precedes_holder(name))
			memcpy(search->found, name, sizeof name);
		else if ((r = unit_properties_read(name, &next)) == 0)
			r = search_order(search, &next);
		free(next.text);
		memcpy(search->first, name, sizeof name);
	}
	return r;
}

/* With an ordering cycle, systemd would refuse to create the holder while the host boots. */
static int check_order(const char *unit, const struct unit_properties *service) {
	struct order_search search = {0};
	int r;

	if (precedes_holder(unit)) {
		report("singleton: %s must run for the lock to be acquired; specify a service that uses the cluster",
		       unit);
		return EXIT_OTHER;
	}
	r = search_order(&search, service);
	free(search.visited);
	if (r || !*search.found)
		return r;
	report("singleton: %s could not start at boot: it is ordered before %s, but its lock is acquired after that "
	       "unit; remove its ordering before %s",
	       unit, search.found, search.first);
	return EXIT_OTHER;
}

static int check_settings(const char *unit, const struct unit_properties *service, const struct unit_properties *timer,
			  const struct arguments *arguments) {
	bool scheduled = unit_property_is(timer, "LoadState", "loaded") ||
			 strstr(unit_property(service, "TriggeredBy"), ".timer");
	bool is_job = scheduled || unit_property_is(service, "Type", "oneshot") || arguments->once_per_ms > 0;
	const char *mistake = NULL;

	if (*unit_property(service, "PAMName"))
		mistake =
			"has PAMName=, so pam_systemd may move its processes to a login session, where they are not "
			"killed when the lease ends; remove PAMName=, or check that its PAM service lacks pam_systemd";
	else if (scheduled && arguments->once_per_ms == 0)
		mistake = "is started by a timer, so every host would run the job in turn; to run it on only one host, "
			  "add --once-per with a duration slightly shorter than the timer's interval";
	if (mistake && !mistakes_are_allowed()) {
		report("singleton: %s %s", unit, mistake);
		return mistakes_refuse();
	}
	if (!is_job && unit_property_is(service, "Restart", "no"))
		report("singleton: warning: %s has Restart=no, so a host on which the service crashes will not "
		       "request the lock again; consider Restart=on-failure",
		       unit);
	if (unit_property_is(service, "RemainAfterExit", "yes"))
		report("singleton: warning: %s has RemainAfterExit=yes, so the host keeps the lock after the "
		       "service's processes have exited; consider RemainAfterExit=no",
		       unit);
	return 0;
}

int singleton_unit_check(const char *unit, const char *gate, const struct arguments *arguments) {
	struct unit_properties service = {0}, timer = {0};
	char timer_unit[UNIT_NAME_BYTES];
	const char *obstacle;
	int r;

	r = unit_properties_read(unit, &service);
	if (r)
		return r;
	(void)snprintf(timer_unit, sizeof timer_unit, "%.*s.timer", (int)(strlen(unit) - strlen(SUFFIX)), unit);
	obstacle = find_obstacle(&service);
	if (obstacle) {
		report("singleton: %s %s", unit, obstacle);
		r = EXIT_OTHER;
	} else if ((r = check_files(unit, &service)) == 0 && (r = singleton_mount_check(unit, &service, gate)) == 0 &&
		   (r = check_order(unit, &service)) == 0 && (r = unit_properties_read(timer_unit, &timer)) == 0) {
		r = check_settings(unit, &service, &timer, arguments);
	}
	free(timer.text);
	free(service.text);
	return r;
}

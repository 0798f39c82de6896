/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/verbs/singleton_unit_check.h"
#include "cli/args/arguments.h"
#include "cli/base/report.h"
#include "cli/base/singleton_names.h"
#include "cli/base/text_file.h"

#include <errno.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define SUFFIX ".service"

/* The output of `systemctl show`: "NAME=VALUE" strings, each followed by a NUL. */
struct properties {
	char *text;
	size_t n;
};

static bool ends_with(const char *text, const char *end) {
	size_t n = strlen(text), n_end = strlen(end);

	return n >= n_end && !strcmp(text + n - n_end, end);
}

int singleton_unit_name(const char *given, char ret_unit[SINGLETON_UNIT_BYTES]) {
	/* None of these characters is special to a shell between single quotes. */
	static const char allowed[] = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789:_.@\\-";
	size_t n = (size_t)snprintf(ret_unit, SINGLETON_UNIT_BYTES, "%s%s", given, strchr(given, '.') ? "" : SUFFIX);

	if (n + strlen(SINGLETON_HOLDER_PREFIX) >= SINGLETON_UNIT_BYTES) {
		report("singleton: SERVICE is too long: %zu bytes; the maximum is %zu", n,
		       SINGLETON_UNIT_BYTES - sizeof SINGLETON_HOLDER_PREFIX);
		return EXIT_USAGE;
	}
	if (*given && *given != '-' && *given != '.' && ends_with(ret_unit, SUFFIX) && strspn(ret_unit, allowed) == n)
		return 0;
	report("singleton: SERVICE '%s': invalid service name; expected a name such as worker or worker.service",
	       given);
	return EXIT_USAGE;
}

/* Reads the properties of the unit that has the service's name and the given suffix. */
static int read_properties(const char *service, const char *suffix, struct properties *ret) {
	char command[SINGLETON_UNIT_BYTES + 64], *text = NULL;
	int n_stem = (int)(strlen(service) - strlen(SUFFIX));
	size_t capacity = 0;
	FILE *stream;
	ssize_t n;

	/* systemd loads a template only as an instance. */
	(void)snprintf(command, sizeof command, "systemctl show --no-pager -- '%.*s%s%s'", n_stem, service,
		       service[n_stem - 1] == '@' ? "i" : "", suffix);
	stream = popen(command, "re");
	if (!stream) {
		report("singleton: cannot run systemctl: %s", strerror(errno));
		return EXIT_OTHER;
	}
	n = getdelim(&text, &capacity, '\0', stream);
	if (pclose(stream) != 0 || n <= 0) {
		report("singleton: 'systemctl show' failed for %s; check that systemd is running", service);
		free(text);
		return EXIT_OTHER;
	}
	for (ssize_t i = 0; i < n; i++)
		if (text[i] == '\n')
			text[i] = '\0';
	*ret = (struct properties){.text = text, .n = (size_t)n};
	return 0;
}

/* Returns "" for a property that is not set. */
static const char *property(const struct properties *properties, const char *name) {
	size_t n = strlen(name);

	for (const char *line = properties->text; line < properties->text + properties->n; line += strlen(line) + 1)
		if (!strncmp(line, name, n) && line[n] == '=')
			return line + n + 1;
	return "";
}

static bool property_is(const struct properties *properties, const char *name, const char *value) {
	return !strcmp(property(properties, name), value);
}

static bool accepts_gate_status(const struct properties *service) {
	char status[8];

	/* No other exit status or signal name contains these three digits. */
	(void)snprintf(status, sizeof status, "%d", SINGLETON_EXIT_CLOSED);
	return strstr(property(service, "SuccessExitStatus"), status) != NULL;
}

/* Returns the end of a sentence about the service, or NULL if the service can be protected. */
static const char *find_obstacle(const struct properties *service) {
	if (property_is(service, "LoadState", "not-found"))
		return "does not exist; check the name, and that the service is installed";
	if (!property_is(service, "LoadState", "loaded"))
		return "is masked or has an invalid setting; 'systemctl status' shows the reason";
	if (property_is(service, "Type", "oneshot") && property_is(service, "RemainAfterExit", "yes"))
		return "has Type=oneshot and RemainAfterExit=yes, so it leaves no process for lockctl to kill when "
		       "the lease ends; specify the service that runs the daemon instead";
	if ((*property(service, "RootDirectory") || *property(service, "RootImage")) &&
	    !property_is(service, "RootDirectoryStartOnly", "yes"))
		return "has its own root directory (RootDirectory= or RootImage=), which prevents lockctl from "
		       "checking the lock before the service starts; set RootDirectoryStartOnly=yes";
	if (property_is(service, "RefuseManualStart", "yes") || property_is(service, "RefuseManualStop", "yes"))
		return "cannot be started or stopped manually, but lockctl must be able to do both; remove "
		       "RefuseManualStart= and RefuseManualStop=";
	if (accepts_gate_status(service))
		return "could start without the lock: lockctl blocks a start by exiting with status 199, which this "
		       "service treats as success; remove 199 from SuccessExitStatus=";
	return NULL;
}

/* A command that acquires the service's lock itself would wait for the holder forever. lockd.conf is exempt, because
 * the output replaces it. */
static int check_files(const char *unit, const char *paths) {
	for (size_t length; *paths; paths += length + (paths[length] == ' ')) {
		char *path, *text = NULL;
		bool locks;
		size_t n;

		length = strcspn(paths, " ");
		path = strndup(paths, length);
		if (path && !ends_with(path, ".d/lockd.conf"))
			text = text_file_read(path, &n);
		if (text)
			text[n] = '\0';
		locks = text && strstr(text, "lockctl lock " SINGLETON_LOCK_PREFIX "%N");
		if (locks)
			report("singleton: the file %s already wraps %s in 'lockctl lock'; remove that ExecStart= "
			       "line, run 'systemctl daemon-reload', and try again",
			       path, unit);
		free(text);
		free(path);
		if (locks)
			return EXIT_OTHER;
	}
	return 0;
}

static void warn(const char *unit, const struct properties *service, const struct properties *timer,
		 const struct arguments *arguments) {
	bool scheduled =
		property_is(timer, "LoadState", "loaded") || strstr(property(service, "TriggeredBy"), ".timer");
	bool is_job = scheduled || property_is(service, "Type", "oneshot") || arguments->once_per_ms > 0;

	if (scheduled && arguments->once_per_ms == 0)
		report("singleton: warning: %s is started by a timer, so every host will run the job in turn; to run "
		       "it on only one host, add --once-per with a duration slightly shorter than the timer's "
		       "interval",
		       unit);
	if (!is_job && property_is(service, "Restart", "no"))
		report("singleton: warning: %s has Restart=no, so a host on which the service crashes will not "
		       "request the lock again; consider Restart=on-failure",
		       unit);
	if (property_is(service, "RemainAfterExit", "yes"))
		report("singleton: warning: %s has RemainAfterExit=yes, so the host keeps the lock after the "
		       "service's processes have exited; consider RemainAfterExit=no",
		       unit);
	if (*property(service, "PAMName"))
		report("singleton: warning: %s has PAMName=, so pam_systemd may move its processes to a login "
		       "session, where they are not killed when the lease ends; use a PAM service without pam_systemd",
		       unit);
}

int singleton_unit_check(const char *unit, const struct arguments *arguments) {
	struct properties service = {0}, timer = {0};
	const char *obstacle;
	int r;

	r = read_properties(unit, SUFFIX, &service);
	if (r)
		return r;
	obstacle = find_obstacle(&service);
	if (obstacle) {
		report("singleton: %s %s", unit, obstacle);
		r = EXIT_OTHER;
	} else if ((r = check_files(unit, property(&service, "FragmentPath"))) == 0 &&
		   (r = check_files(unit, property(&service, "DropInPaths"))) == 0 &&
		   (r = read_properties(unit, ".timer", &timer)) == 0) {
		warn(unit, &service, &timer, arguments);
	}
	free(timer.text);
	free(service.text);
	return r;
}

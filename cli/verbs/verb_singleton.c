/* SPDX-License-Identifier: Apache-2.0 */
/* singleton: prints a systemd drop-in that runs a service only on the host that holds the service's lock. systemd
 * cannot add a prefix to a service's command, so the drop-in repeats the command. It copies the text from the unit's
 * files and leaves specifiers and variables for systemd to expand. */
#include "cli/args/arguments.h"
#include "cli/base/duration.h"
#include "cli/base/report.h"

#include <ctype.h>
#include <errno.h>
#include <limits.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum { UNIT_NAME_BYTES_MAX = 255 }; /* systemd's own */

static const char suffix[] = ".service";

struct unit {
	char name[UNIT_NAME_BYTES_MAX + 1];
	char *command; /* the latest ExecStart=; NULL: none */
	char type[32];
	bool in_service; /* the lines being read belong to [Service] … */
	bool is_ours;    /* … and to a drop-in that was made here before */
};

static bool ends_with(const char *text, const char *end) {
	size_t n = strlen(text), n_end = strlen(end);

	return n >= n_end && !strcmp(text + n - n_end, end);
}

/* The characters of unit names, which mean nothing to a shell inside quotes. */
static int take_name(struct unit *unit, const char *given) {
	int n = snprintf(unit->name, sizeof unit->name, "%s%s", given, strchr(given, '.') ? "" : suffix);

	if (*given && *given != '-' && *given != '.' && n <= UNIT_NAME_BYTES_MAX && ends_with(unit->name, suffix) &&
	    strspn(unit->name, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789:_.@\\-") == (size_t)n)
		return 0;
	report("singleton: SERVICE '%s': invalid service name; expected a name such as worker or worker.service",
	       given);
	return EXIT_USAGE;
}

/* systemctl cat puts the path of each file in front of it. */
static void take_path(struct unit *unit, const char *path) {
	char ours[UNIT_NAME_BYTES_MAX + sizeof ".d/lockd.conf"];

	if (!ends_with(path, ".conf") && !ends_with(path, suffix))
		return;
	(void)snprintf(ours, sizeof ours, "%s.d/lockd.conf", unit->name);
	unit->is_ours = ends_with(path, ours);
	unit->in_service = false;
}

/* false: out of memory. */
static bool take_line(struct unit *unit, const char *line) {
	const char *value = strchr(line, '=');
	size_t n_key;

	line += strspn(line, " \t");
	if (!strncmp(line, "# /", 3))
		take_path(unit, line + 2);
	if (*line == '[')
		unit->in_service = !strncmp(line, "[Service]", 9);
	if (!value || !unit->in_service || unit->is_ours || *line == '#' || *line == ';')
		return true;

	n_key = strcspn(line, " \t=");
	value += 1 + strspn(value + 1, " \t");
	if (n_key == 4 && !strncmp(line, "Type", n_key))
		(void)snprintf(unit->type, sizeof unit->type, "%s", value);
	if (n_key != 9 || strncmp(line, "ExecStart", n_key) != 0)
		return true;
	free(unit->command);
	unit->command = *value ? strdup(value) : NULL;
	return !*value || unit->command;
}

/* Whole lines, of which one may go on behind a backslash. */
static bool take_lines(struct unit *unit, FILE *stream) {
	char *line = NULL, *part = NULL, *joined;
	size_t n_line = 0, room = 0;
	bool well = true;
	ssize_t n;

	while (well && (n = getline(&part, &room, stream)) > 0) {
		while (n > 0 && isspace((unsigned char)part[n - 1]))
			part[--n] = '\0';
		if (n_line > 0 && (*part == '#' || *part == ';'))
			continue;
		joined = realloc(line, n_line + (size_t)n + 1);
		if (!joined) {
			well = false;
			break;
		}
		line = joined;
		memcpy(line + n_line, part, (size_t)n + 1);
		n_line += (size_t)n;
		if (n > 0 && line[n_line - 1] == '\\') {
			line[n_line - 1] = ' ';
			continue;
		}
		well = take_line(unit, line);
		n_line = 0;
	}
	free(line);
	free(part);
	return well;
}

static int read_unit(struct unit *unit) {
	char command[UNIT_NAME_BYTES_MAX + 64];
	FILE *stream;
	bool well;
	int status;

	(void)snprintf(command, sizeof command, "systemctl cat --no-pager -- '%s'", unit->name);
	stream = popen(command, "re"); // NOLINT(cert-env33-c): the name holds nothing that a shell would understand
	if (!stream) {
		report("singleton: cannot run systemctl: %s", strerror(errno));
		return EXIT_OTHER;
	}
	well = take_lines(unit, stream);
	status = pclose(stream);
	if (well && status == 0)
		return 0;
	if (well)
		report("singleton: 'systemctl cat %s' failed; check that the service is installed", unit->name);
	else
		(void)report_resource_error("read the service's unit file", ENOMEM);
	return EXIT_OTHER;
}

/* Type=forking leaves its command before the work begins, and oneshot does not go on. */
static int check_unit(const struct unit *unit) {
	const char *command = unit->command;

	if (!command) {
		report("singleton: %s has no ExecStart=", unit->name);
		return EXIT_OTHER;
	}
	if (!strcmp(unit->type, "forking")) {
		report("singleton: %s has Type=forking, which lockctl cannot supervise; use Type=exec and a command "
		       "that stays in the foreground",
		       unit->name);
		return EXIT_OTHER;
	}
	if (!strcmp(unit->type, "oneshot")) {
		report("singleton: %s has Type=oneshot, which is not supported; for one-off jobs, use 'lockctl lock "
		       "--once-per'",
		       unit->name);
		return EXIT_OTHER;
	}
	if (memchr(command, '@', strspn(command, "-@:+!"))) {
		report("singleton: %s: the @ prefix of ExecStart= is not supported; remove it and its argv[0] argument",
		       unit->name);
		return EXIT_OTHER;
	}
	return 0;
}

/* As one word of a command line in a unit. */
static void print_word(const char *word) {
	(void)putchar('"');
	for (; *word; word++) {
		if (*word == '"' || *word == '\\')
			(void)putchar('\\');
		if (*word == '%' || *word == '$')
			(void)putchar(*word);
		(void)putchar(*word);
	}
	(void)putchar('"');
}

static void print_options(const struct arguments *arguments) {
	char duration[16];

	if (arguments_given(arguments, OPTION_TTL)) {
		duration_format_exactly(arguments->ttl_ms, duration, sizeof duration);
		printf(" --ttl %s", duration);
	}
	if (arguments_given(arguments, OPTION_TIMEOUT)) {
		duration_format_exactly(arguments->timeout_ms, duration, sizeof duration);
		printf(" --timeout %s", duration);
	}
	if (arguments_given(arguments, OPTION_ENDPOINTS)) {
		printf(" --endpoints ");
		print_word(arguments->endpoints);
	}
}

static int print_drop_in(const struct unit *unit, const struct arguments *arguments) {
	int n_prefix = (int)strspn(unit->command, "-:+!");
	char lockctl[PATH_MAX];
	ssize_t n = readlink("/proc/self/exe", lockctl, sizeof lockctl - 1);

	if (n < 0) {
		report("singleton: cannot read the path of lockctl from /proc/self/exe: %s; "
		       "check that /proc is mounted",
		       strerror(errno));
		return EXIT_OTHER;
	}
	lockctl[n] = '\0';
	printf("# /etc/systemd/system/%s.d/lockd.conf\n"
	       "# Runs the service only on the host that holds its lock. If the service's own ExecStart= changes,\n"
	       "# regenerate this file with 'lockctl singleton'.\n"
	       "[Unit]\n"
	       "StartLimitIntervalSec=0\n"
	       "\n"
	       "[Service]\n"
	       "Type=notify\n"
	       "NotifyAccess=all\n"
	       "WatchdogSec=0\n"
	       "ExecStart=\n"
	       "ExecStart=%.*s%s lock services/%%N --notify",
	       unit->name, n_prefix, unit->command, lockctl);
	print_options(arguments);
	printf(" -- %s\n"
	       "KillMode=mixed\n"
	       "Restart=always\n"
	       "RestartSec=1s\n",
	       unit->command + n_prefix);
	return report_stdout();
}

int verb_singleton(const struct arguments *arguments) {
	struct unit unit = {.type = ""};
	int r;

	if ((r = take_name(&unit, arguments->operands[0])) == 0 && (r = read_unit(&unit)) == 0 &&
	    (r = check_unit(&unit)) == 0)
		r = print_drop_in(&unit, arguments);
	free(unit.command);
	return r;
}

/* SPDX-License-Identifier: Apache-2.0 */
/* singleton: prints a systemd drop-in that lets a service start only on the host that holds the service's lock. The
 * drop-in leaves the service's command alone and adds the gate of cli/singleton/ to its start. */
#include "cli/args/arguments.h"
#include "cli/base/report.h"
#include "cli/base/singleton_names.h"
#include "cli/verbs/singleton_unit_check.h"
#include "common/net/ipv6_hint.h"
#include "common/text/duration.h"
#include "common/text/endpoints.h"
#include "common/text/escape.h"

#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

static int find_gate(char gate[PATH_MAX]) {
	char self[PATH_MAX] = "", path[PATH_MAX + 64];
	const char *slash;

	if (readlink("/proc/self/exe", self, sizeof self - 1) < 0 || !(slash = strrchr(self, '/'))) {
		report("singleton: cannot read the path of lockctl from /proc/self/exe: %s; check that /proc is mounted",
		       strerror(errno));
		return EXIT_OTHER;
	}
	(void)snprintf(path, sizeof path, "%.*s/%sgate", (int)(slash - self), self, LOCKCTL_COMPANIONS);
	if (!realpath(path, gate)) {
		report("singleton: cannot find the helper program %s: %s; check the installation, and that lockd was "
		       "built with libsystemd",
		       path, strerror(errno));
		return EXIT_OTHER;
	}
	if (!visible_is_whole(gate) || strpbrk(gate, "\"'\\")) {
		report("singleton: systemd cannot run %s, because the path has a quote, a backslash or a control "
		       "character; install lockd in another directory",
		       gate);
		return EXIT_OTHER;
	}
	return 0;
}

/* For use between double quotes. The ":" prefix of the command line disables the expansion of $. */
static void print_escaped(FILE *stream, const char *text) {
	for (; *text; text++) {
		if (*text == '"' || *text == '\\')
			(void)fputc('\\', stream);
		if (*text == '%')
			(void)fputc('%', stream);
		(void)fputc(*text, stream);
	}
}

static int print_text_option(FILE *stream, enum option_id id, const char *value) {
	if (!visible_is_whole(value)) {
		report("singleton: --%s '%s' has a control character or invalid UTF-8, which a unit file cannot contain; "
		       "remove it",
		       option_rows[id].name, value);
		return EXIT_USAGE;
	}
	(void)fprintf(stream, " --%s \"", option_rows[id].name);
	print_escaped(stream, value);
	(void)fputc('"', stream);
	return 0;
}

static int print_endpoints(FILE *stream, const char *endpoints) {
	struct lockd_client *client;
	enum lockd_status status;
	char *trimmed, hint[IPV6_HINT_BYTES];
	int r;

	r = print_text_option(stream, OPTION_ENDPOINTS, endpoints);
	if (r)
		return r;
	trimmed = strdup(endpoints);
	if (!trimmed)
		return report_resource_error("store the list of endpoints", ENOMEM);
	endpoints_trim(trimmed);
	status = lockd_open_with(&(struct lockd_access){.size = sizeof(struct lockd_access), .endpoints = trimmed},
				 &client);
	free(trimmed);
	if (status == LOCKD_OK)
		lockd_close(client);
	if (status != LOCKD_MISUSE)
		return 0;
	report("singleton: --endpoints '%s': expected a comma-separated list of HOST:PORT or of https:// URLs%s",
	       endpoints, ipv6_hint(endpoints, hint));
	return EXIT_USAGE;
}

/* The holder runs in another working directory, so the path is made absolute. Symbolic links are not resolved, because
 * certificate renewal often replaces them. */
static int print_file_option(FILE *stream, enum option_id id, const char *path) {
	char directory[PATH_MAX] = "", *absolute;
	int r;

	if (!strcmp(path, "off"))
		return print_text_option(stream, id, path);
	if (*path != '/' && !getcwd(directory, sizeof directory)) {
		report("singleton: cannot find the working directory: %s; give --%s an absolute path", strerror(errno),
		       option_rows[id].name);
		return EXIT_OTHER;
	}
	if (asprintf(&absolute, "%s%s%s", directory, *directory ? "/" : "", path) < 0)
		return report_resource_error("store the path of a TLS file", ENOMEM);
	r = print_text_option(stream, id, absolute);
	if (r == 0 && access(absolute, F_OK) < 0 && errno == ENOENT)
		report("singleton: warning: --%s: %s does not exist; the service cannot start until you install it",
		       option_rows[id].name, absolute);
	free(absolute);
	return r;
}

static int print_options(FILE *stream, const struct arguments *arguments) {
	const struct {
		enum option_id id;
		int64_t ms;
	} durations[] = {
		{OPTION_TTL, arguments->ttl_ms},
		{OPTION_TIMEOUT, arguments->timeout_ms},
		{OPTION_ONCE_PER, arguments->once_per_ms},
	};
	const struct {
		enum option_id id;
		const char *path;
	} files[] = {
		{OPTION_TLS_CA, arguments->tls_ca},
		{OPTION_TLS_CERT, arguments->tls_cert},
		{OPTION_TLS_KEY, arguments->tls_key},
		{OPTION_TLS_CRL, arguments->tls_crl},
	};
	int r = 0;

	for (size_t i = 0; i < sizeof durations / sizeof *durations; i++) {
		char duration[16];

		if (!arguments_given(arguments, durations[i].id))
			continue;
		duration_format_exactly(durations[i].ms, duration, sizeof duration);
		(void)fprintf(stream, " --%s %s", option_rows[durations[i].id].name, duration);
	}
	if (arguments->endpoints)
		r = print_endpoints(stream, arguments->endpoints);
	for (size_t i = 0; r == 0 && i < sizeof files / sizeof *files; i++)
		if (files[i].path)
			r = print_file_option(stream, files[i].id, files[i].path);
	return r;
}

static void print_drop_in(const char *unit, const char *gate, const char *options) {
	/* A skipped start counts toward the start limit, so the limit is disabled. */
	printf("# /etc/systemd/system/%s.d/lockd.conf\n"
	       "# Starts the service only on the host that holds its lock. See SINGLETONS in lockctl-singleton(1).\n"
	       "[Unit]\n"
	       "StartLimitIntervalSec=0\n"
	       "\n"
	       "[Service]\n"
	       "ExecCondition=+:\"",
	       unit);
	print_escaped(stdout, gate);
	printf("\" admit %%n%s\nExecStartPre=+:\"", options);
	print_escaped(stdout, gate);
	printf("\" check %%n\nEnvironmentFile=-%s/%%n%s\n", SINGLETON_DIRECTORY, SINGLETON_ENVIRONMENT_SUFFIX);
}

int verb_singleton(const struct arguments *arguments) {
	char unit[UNIT_NAME_BYTES], gate[PATH_MAX], *options = NULL;
	size_t n;
	FILE *stream;
	int r;

	if ((r = singleton_unit_name(arguments->operands[0], unit)) || (r = find_gate(gate)))
		return r;
	/* Nothing is printed until everything has been checked, because the output may be installed regardless. */
	stream = open_memstream(&options, &n);
	if (!stream)
		return report_resource_error("prepare the drop-in", ENOMEM);
	r = print_options(stream, arguments);
	if (fclose(stream) != 0 && r == 0)
		r = report_resource_error("prepare the drop-in", ENOMEM);
	if (r == 0)
		r = singleton_unit_check(unit, gate, arguments);
	if (r == 0)
		print_drop_in(unit, gate, options);
	free(options);
	return r;
}

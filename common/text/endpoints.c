/* SPDX-License-Identifier: Apache-2.0 */
#include "api/settings.h"
#include "common/text/endpoints.h"
#include "common/report.h"
#include "common/text/text_file.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

int endpoints_read(const char *path, char **ret) {
	char *text, *endpoints;
	struct client_settings config;
	size_t n;

	text = text_file_read(path, &n);
	if (!text && (errno == ENOENT || errno == ENOTDIR))
		return -ENOENT;
	endpoints = text ? malloc(n + 1) : NULL;
	if (!endpoints) {
		report("cannot read %s: %s", path, strerror(errno));
		free(text);
		return EXIT_USAGE;
	}

	settings_parse_client(text, n, endpoints, &config);
	free(text);
	if (config.fault[0])
		report("%s%s%.0u: %s", path, config.line ? ":" : "", config.line, config.fault);
	if (!config.fault[0] && config.has_endpoints)
		*ret = endpoints;
	else
		free(endpoints);
	return config.fault[0] ? EXIT_USAGE : 0;
}

static int read_user_file(char **ret) {
	const char *config = getenv("XDG_CONFIG_HOME"), *home = getenv("HOME");
	char *path;
	int r;

	if (config && *config)
		r = asprintf(&path, "%s/lockd/lockctl.conf", config);
	else if (home && *home)
		r = asprintf(&path, "%s/.config/lockd/lockctl.conf", home);
	else
		return -ENOENT;
	if (r < 0) {
		report("cannot locate lockctl.conf: out of memory");
		return EXIT_OTHER;
	}
	r = endpoints_read(path, ret);
	free(path);
	return r;
}

int endpoints_find(char **ret) {
	const char *environment = getenv("LOCKD_ENDPOINTS");
	char *found = NULL;
	int r;

	if (environment && *environment) {
		found = strdup(environment);
		if (!found) {
			report("cannot read LOCKD_ENDPOINTS: out of memory");
			return EXIT_OTHER;
		}
		*ret = found;
		return 0;
	}

	r = read_user_file(&found);
	if (r > 0)
		return r;
	if (!found) {
		r = endpoints_read(ENDPOINTS_SYSTEM_FILE, &found);
		if (r > 0)
			return r;
	}
	*ret = found;
	return 0;
}

void endpoints_trim(char *list) {
	static const char blanks[] = " \t";
	char *end = list;

	for (const char *c = list; *c; c++) {
		const char *next = c + strspn(c, blanks);

		if (next > c && (end == list || end[-1] == ',' || *next == ',' || !*next))
			c = next - 1;
		else
			*end++ = *c;
	}
	*end = '\0';
}

/* SPDX-License-Identifier: Apache-2.0 */
#include "api/settings.h"
#include "cli/base/endpoints.h"
#include "cli/base/report.h"
#include "cli/base/text_file.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* NULL, or what is wrong with the pair. */
static const char *take_pair(const struct settings_pair *pair, char **endpoints) {
	char *joined;

	/* The library takes these itself. */
	if (!strcmp(pair->key, "tls-ca") || !strcmp(pair->key, "tls-cert") || !strcmp(pair->key, "tls-key") ||
	    !strcmp(pair->key, "tls-crl"))
		return NULL;
	if (strcmp(pair->key, "endpoints"))
		return "unknown key (expected endpoints, tls-ca, tls-cert, tls-key or tls-crl): ";
	if (!*pair->value)
		return "'endpoints' has no value; expected a comma-separated list of HOST:PORT";
	if (asprintf(&joined, "%s%s%s", *endpoints ? *endpoints : "", *endpoints ? "," : "", pair->value) < 0)
		return "cannot store the endpoints: out of memory";
	free(*endpoints);
	*endpoints = joined;
	return NULL;
}

/* Several lines are joined. 0, or EXIT_USAGE after a report. */
static int read_pairs(const char *path, struct settings *settings, char **endpoints) {
	struct settings_pair pair;
	const char *fault;
	int r;

	settings->wraps = true;
	while ((r = settings_next(settings, &pair)) > 0) {
		fault = take_pair(&pair, endpoints);
		if (!fault)
			continue;
		report("%s:%u: %s%s", path, settings->line, fault, strcmp(pair.key, "endpoints") ? pair.key : "");
		return EXIT_USAGE;
	}
	if (r == 0)
		return 0;
	if (settings->line > 0)
		report("%s:%u: %s", path, settings->line, settings->fault);
	else
		report("%s: %s", path, settings->fault);
	return EXIT_USAGE;
}

int endpoints_read(const char *path, char **ret) {
	char *text, *endpoints = NULL;
	struct settings settings;
	size_t n;
	int r;

	text = text_file_read(path, &n);
	if (!text && (errno == ENOENT || errno == ENOTDIR))
		return -ENOENT;
	if (!text) {
		report("cannot read %s: %s", path, strerror(errno));
		return EXIT_USAGE;
	}

	settings_init(&settings, text, n);
	r = read_pairs(path, &settings, &endpoints);
	free(text);
	if (r == 0 && endpoints)
		*ret = endpoints;
	else
		free(endpoints);
	return r;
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

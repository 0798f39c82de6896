/* SPDX-License-Identifier: Apache-2.0 */
/* Reads configuration keys from the environment: LOCKD_CONF_LOG_LEVEL sets log-level.
 *
 * A plain LOCKD_ prefix would collide with the clients' variables, such as LOCKD_TLS_CERT, and with those that
 * Kubernetes injects for a Service named lockd, such as LOCKD_PORT. */
#include "config_parse.h"

#include <ctype.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum { PREFIX_BYTES = sizeof CONFIG_VARIABLE_PREFIX - 1 };

const char *config_variable_name(const char *name, char out[CONFIG_VARIABLE_BYTES_MAX]) {
	snprintf(out, CONFIG_VARIABLE_BYTES_MAX, CONFIG_VARIABLE_PREFIX "%.*s",
		 CONFIG_VARIABLE_BYTES_MAX - PREFIX_BYTES - 1, name);
	for (char *c = out; *c; c++)
		*c = (char)(*c == '-' ? '_' : toupper((unsigned char)*c));
	return out;
}

/* Kubernetes injects such variables if the namespace has a Service whose name begins with lockd-conf. */
static bool is_service_link(const char *variable, const char *value) {
	return strstr(variable, "_SERVICE_HOST") || strstr(variable, "_SERVICE_PORT") || strstr(variable, "_PORT_") ||
	       (strstr(variable, "_PORT") && strstr(value, "://"));
}

/* An entry ends at one of `ends`. An empty list is an error: it usually comes from a template with an
 * undefined value, and would bootstrap a single-node cluster or admit every principal as a node. */
static int set_list(struct parse *parse, const struct key *key, const char *value, const char *ends) {
	const char *const separators = ", \t\r\n";
	int r;

	value += strspn(value, separators);
	do {
		size_t n = strcspn(value, ends);
		char *entry = strndup(value, n);

		if (!entry)
			return config_fail(parse, "not enough memory to read the environment");
		r = config_set(parse, key, entry);
		free(entry);
		value += n + strspn(value + n, separators);
	} while (r == 0 && *value);
	return r;
}

static int set_variable(struct parse *parse, const char *variable, const char *value) {
	char name[CONFIG_VARIABLE_BYTES_MAX], expected[CONFIG_VARIABLE_BYTES_MAX];
	const struct key *key;
	const char *hint;

	snprintf(name, sizeof name, "%.*s", (int)sizeof name - 1, variable + PREFIX_BYTES);
	for (char *c = name; *c; c++)
		*c = (char)(*c == '_' ? '-' : tolower((unsigned char)*c));
	key = config_find_key(name);
	if (key && strcmp(variable, config_variable_name(name, expected)) == 0) {
		if (strcmp(name, "peer") == 0 || strcmp(name, "node-principal") == 0)
			return set_list(parse, key, value, ",\r\n");
		return strcmp(name, "first-rule") == 0 ? set_list(parse, key, value, "\r\n")
						       : config_set(parse, key, value);
	}
	if (is_service_link(variable, value))
		return 0;
	hint = config_nearest(name);
	if (hint)
		return config_fail(parse, "unknown environment variable %s; did you mean %s?", variable,
				   config_variable_name(hint, expected));
	return config_fail(parse, "unknown environment variable %s; --help lists the keys", variable);
}

int config_read_environment(struct parse *parse) {
	parse->source = SOURCE_ENVIRONMENT;
	for (char **entry = environ; entry && *entry; entry++) {
		const char *equals = strchr(*entry, '=');
		char variable[256];

		if (!equals || strncmp(*entry, CONFIG_VARIABLE_PREFIX, PREFIX_BYTES) != 0)
			continue;
		snprintf(variable, sizeof variable, "%.*s", (int)(equals - *entry), *entry);
		if (set_variable(parse, variable, equals + 1) < 0)
			return -1;
	}
	return 0;
}

/* SPDX-License-Identifier: Apache-2.0 */
#include "service_data.h"

#include "lockd/store/failure.h"

#include <errno.h>
#include <glob.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

enum { VALUE_BYTES_MAX = 256 };

/* The settings of lockd.service that determine its data directory. A missing setting is empty. */
struct unit {
	char config[VALUE_BYTES_MAX]; /* the argument of --config in ExecStart= */
	char state[VALUE_BYTES_MAX];  /* StateDirectory=, relative to /var/lib */
	bool data_flag;               /* ExecStart= has --data */
	bool data_variable;           /* Environment= sets LOCKD_CONF_DATA */
};

static void copy_word(char out[VALUE_BYTES_MAX], const char *text) {
	text += strspn(text, "= \t\"'");
	(void)snprintf(out, VALUE_BYTES_MAX, "%.*s", (int)strcspn(text, " \t\r\n\"':"), text);
}

static bool sets(const char *line, const char *key) {
	return strcspn(line, "= \t") == strlen(key) && strncmp(line, key, strlen(key)) == 0;
}

static void read_setting(struct unit *unit, const char *line) {
	if (sets(line, "ExecStart")) {
		const char *flag = strstr(line, "--config");

		copy_word(unit->config, flag ? flag + strlen("--config") : "");
		unit->data_flag = strstr(line, "--data") != NULL;
	} else if (sets(line, "StateDirectory")) {
		copy_word(unit->state, line + strlen("StateDirectory"));
	} else if (sets(line, "Environment") && strstr(line, "LOCKD_CONF_DATA=")) {
		unit->data_variable = true;
	}
}

/* Returns the contents of a regular file, which the caller frees, or NULL if it is empty or cannot be read. */
static char *read_text(const char *path) {
	struct stat file;
	FILE *stream = path && stat(path, &file) == 0 && S_ISREG(file.st_mode) ? fopen(path, "re") : NULL;
	char *text = NULL;
	size_t capacity = 0;

	if (!stream)
		return NULL;
	if (getdelim(&text, &capacity, '\0', stream) <= 0) {
		free(text);
		text = NULL;
	}
	(void)fclose(stream);
	return text;
}

/* Returns false if the file has no text. */
static bool read_file(struct unit *unit, const char *path) {
	char *text = read_text(path), *rest;

	if (!text)
		return false;
	for (char *at = text; (at = strstr(at, "\\\n"));)
		at[0] = at[1] = ' ';
	for (char *line = strtok_r(text, "\n", &rest); line; line = strtok_r(NULL, "\n", &rest))
		read_setting(unit, line + strspn(line, " \t"));
	free(text);
	return true;
}

/* Reads the unit file with the highest precedence, and then the administrator's drop-ins. */
static void read_unit(struct unit *unit, const char *root) {
	static const char *const prefixes[] = {"/etc", "/run", "/usr/local/lib", "/usr/lib", "/lib"};
	char path[PATH_MAX];
	glob_t drop_ins = {0};

	for (size_t i = 0; i < sizeof prefixes / sizeof *prefixes; i++) {
		(void)snprintf(path, sizeof path, "%s%s/systemd/system/lockd.service", root, prefixes[i]);
		/* A masked unit is a link to /dev/null, and its data is still where the real unit puts it. */
		if (read_file(unit, path))
			break;
	}
	(void)snprintf(path, sizeof path, "%s/etc/systemd/system/lockd.service.d/*.conf", root);
	if (glob(path, 0, NULL, &drop_ins) == 0) {
		for (size_t i = 0; i < drop_ins.gl_pathc; i++)
			(void)read_file(unit, drop_ins.gl_pathv[i]);
	}
	globfree(&drop_ins);
}

static bool is_same_file(const char *a, const char *b) {
	struct stat x, y;

	return stat(a, &x) == 0 && stat(b, &y) == 0 && x.st_dev == y.st_dev && x.st_ino == y.st_ino;
}

/* A path below a directory that the caller cannot enter may exist. */
static bool may_exist(const char *path) {
	return access(path, F_OK) == 0 || errno != ENOENT;
}

static bool links_to_private(const char *path) {
	char target[PATH_MAX] = "";

	return readlink(path, target, sizeof target - 1) > 0 && strncmp(target, "private/", strlen("private/")) == 0;
}

/* With DynamicUser=, /var/lib/NAME is a link to /var/lib/private/NAME. If only one of the two has been removed, systemd
 * uses the latter at the next start, and fails if it finds a directory in place of the link. */
static void follow_private(const char *root, char *data, size_t data_bytes) {
	char state[PATH_MAX], target[PATH_MAX];
	size_t n = (size_t)snprintf(state, sizeof state, "%s/var/lib/", root);

	if (strncmp(data, state, n) != 0 || may_exist(data))
		return;
	(void)snprintf(target, sizeof target, "%s/var/lib/private/%s", root, data + n);
	if (strlen(target) >= data_bytes)
		return;
	if (access(target, F_OK) == 0 || links_to_private(data))
		memcpy(data, target, strlen(target) + 1);
}

static bool contains(const char *directory, const char *name) {
	char path[PATH_MAX];

	(void)snprintf(path, sizeof path, "%s/%s", directory, name);
	return access(path, F_OK) == 0;
}

/* The installed configuration file has only comments. */
static bool has_setting(const char *text) {
	for (; text; text = strchr(text, '\n')) {
		text += strspn(text, " \t\r\n");
		if (*text != '#' && *text != ';')
			return *text != '\0';
	}
	return false;
}

/* For a command without the service's configuration file. Every installation has the unit, so that alone is no reason
 * to refuse the default directory to a node that is started by hand. */
static bool may_mean_service(const struct service_data_query *query, const struct unit *unit, const char *service,
			     const char *data) {
	char *text = read_text(unit->config), *given = read_text(query->config);
	bool is_copy = text && given && strcmp(text, given) == 0;
	bool is_set_up = has_setting(text) || !*unit->config || may_exist(service) ||
			 contains(query->root, "etc/credstore/lockd.node.key");

	free(text);
	free(given);
	return query->creates ? is_copy || is_set_up : is_copy && may_exist(data) && may_exist(service);
}

static int choose_default(const struct service_data_query *query, char *data, size_t data_bytes,
			  struct store_error *error) {
	char service[PATH_MAX];
	struct unit unit = {0};
	bool is_own;

	read_unit(&unit, query->root);
	if (!*unit.state)
		return 0;
	(void)snprintf(service, sizeof service, "%s/var/lib/%s", query->root, unit.state);
	follow_private(query->root, service, sizeof service);
	is_own = query->config && is_same_file(query->config, unit.config);
	if (!is_own && !may_mean_service(query, &unit, service, data)) {
		if (query->notes && *unit.config)
			fprintf(query->notes,
				"lockd: note: using %s, which lockd.service does not use; for the service's data, "
				"specify --config %s\n",
				data, unit.config);
		return 0;
	}
	if (!*unit.config || unit.data_flag || unit.data_variable || strchr(unit.state, '%') ||
	    strlen(service) >= data_bytes)
		return failure(error, -EINVAL,
			       "lockd.service selects its data directory outside a configuration file: find the "
			       "directory with 'systemctl cat lockd' and specify it");
	if (!is_own)
		return failure(
			error, -EINVAL,
			"the default directory is %s, which lockd.service does not use: for the service, put "
			"its settings in %s and give that file to --config; otherwise specify the directory with "
			"--data, or as the operand of check",
			data, unit.config);

	/* A node that is started by hand with the service's configuration uses the default, also after its reset. */
	if (may_exist(service) ? contains(data, "superblock") : query->creates && contains(data, "previous-1"))
		return failure(error, -EINVAL,
			       "lockd.service uses %s, but %s also contains a node's data: specify one of the two "
			       "directories",
			       service, data);
	if (!contains(data, "superblock"))
		memcpy(data, service, strlen(service) + 1);
	return 0;
}

bool service_data_is_configured_by(const char *config) {
	struct unit unit = {};

	read_unit(&unit, "");
	return config && is_same_file(config, unit.config);
}

int service_data_resolve(const struct service_data_query *query, char *data, size_t data_bytes,
			 struct store_error *error) {
	if (query->is_default)
		return choose_default(query, data, data_bytes, error);
	follow_private(query->root, data, data_bytes);
	return 0;
}

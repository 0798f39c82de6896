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

/* Returns false if the file cannot be opened. */
static bool read_file(struct unit *unit, const char *path) {
	FILE *stream = fopen(path, "re");
	char *text = NULL, *rest;
	size_t capacity = 0;

	if (!stream)
		return false;
	if (getdelim(&text, &capacity, '\0', stream) > 0) {
		for (char *at = text; (at = strstr(at, "\\\n"));)
			at[0] = at[1] = ' ';
		for (char *line = strtok_r(text, "\n", &rest); line; line = strtok_r(NULL, "\n", &rest))
			read_setting(unit, line + strspn(line, " \t"));
	}
	free(text);
	(void)fclose(stream);
	return true;
}

/* Reads the unit file with the highest precedence, and then the administrator's drop-ins. */
static void read_unit(struct unit *unit, const char *root) {
	static const char *const prefixes[] = {"/etc", "/run", "/usr/local/lib", "/usr/lib", "/lib"};
	char path[PATH_MAX];
	glob_t drop_ins = {0};

	for (size_t i = 0; i < sizeof prefixes / sizeof *prefixes; i++) {
		struct stat file;

		(void)snprintf(path, sizeof path, "%s%s/systemd/system/lockd.service", root, prefixes[i]);
		/* A masked unit is a link to /dev/null, and its data is still where the real unit puts it. */
		if (stat(path, &file) == 0 && S_ISREG(file.st_mode) && read_file(unit, path))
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

static int choose_default(const struct service_data_query *query, char *data, size_t data_bytes,
			  struct store_error *error) {
	char service[PATH_MAX], superblock[PATH_MAX];
	struct unit unit = {0};

	read_unit(&unit, query->root);
	if (!*unit.config || !*unit.state)
		return 0;
	(void)snprintf(service, sizeof service, "%s/var/lib/%s", query->root, unit.state);
	follow_private(query->root, service, sizeof service);
	if (!query->config || !is_same_file(query->config, unit.config)) {
		fprintf(query->notes, "lockd: note: using %s; for the data of lockd.service, specify --config %s\n",
			data, unit.config);
		return 0;
	}
	if (unit.data_flag || unit.data_variable || strchr(unit.state, '%') || strlen(service) >= data_bytes)
		return failure(error, -EINVAL,
			       "lockd.service selects its data directory outside %s: find the directory with "
			       "'systemctl cat lockd' and specify it",
			       query->config);

	/* A node that is started by hand with the service's configuration uses the default. */
	(void)snprintf(superblock, sizeof superblock, "%s/superblock", data);
	if (access(superblock, F_OK) < 0)
		memcpy(data, service, strlen(service) + 1);
	else if (may_exist(service))
		return failure(error, -EINVAL,
			       "lockd.service uses %s, but %s also contains a node's data: specify one of the two "
			       "directories",
			       service, data);
	return 0;
}

int service_data_resolve(const struct service_data_query *query, char *data, size_t data_bytes,
			 struct store_error *error) {
	if (query->is_default)
		return choose_default(query, data, data_bytes, error);
	follow_private(query->root, data, data_bytes);
	return 0;
}

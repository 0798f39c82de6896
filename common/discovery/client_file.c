/* SPDX-License-Identifier: Apache-2.0 */
#include "common/discovery/client_file.h"
#include "api/settings.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

bool client_file_find_user_path(bool if_accessible, char ret[PATH_MAX]) {
	const char *config = secure_getenv("XDG_CONFIG_HOME");
	const char *base = config && *config ? config : secure_getenv("HOME");

	return base && *base && (!if_accessible || faccessat(AT_FDCWD, base, X_OK, AT_EACCESS) == 0) &&
	       snprintf(ret, PATH_MAX, "%s%s/lockd/lockctl.conf", base, base == config ? "" : "/.config") < PATH_MAX;
}

ssize_t client_file_read(const char *path, char *text) {
	int fd = open(path, O_RDONLY | O_CLOEXEC | O_NOCTTY | O_NONBLOCK);
	ssize_t n;

	if (fd < 0)
		return errno == ENOENT || errno == ENOTDIR ? 0 : -errno;
	n = read(fd, text, CLIENT_FILE_BYTES_MAX + 1);
	if (n < 0)
		n = -errno;
	(void)close(fd);
	return n > CLIENT_FILE_BYTES_MAX ? -EFBIG : n;
}

/* `text` has space for the file, and then for its endpoints. */
static int read_endpoints(char *text, struct client_file_endpoints *found) {
	char *list = text + CLIENT_FILE_BYTES_MAX + 1;
	ssize_t n = client_file_read(found->path, text);
	struct client_settings config;

	if (n < 0) {
		(void)snprintf(found->fault, sizeof found->fault, "cannot read %s: %s", found->path, strerror((int)-n));
		return -EINVAL;
	}
	settings_parse_client(text, (size_t)n, list, &config);
	if (config.fault[0]) {
		(void)snprintf(found->fault, sizeof found->fault, "%s%s%.0u: %s", found->path, config.line ? ":" : "",
			       config.line, config.fault);
		return -EINVAL;
	}
	return config.has_endpoints && !(found->list = strdup(list)) ? -ENOMEM : 0;
}

int client_file_find_endpoints(bool if_accessible, struct client_file_endpoints *ret) {
	char *text = malloc(2 * ((size_t)CLIENT_FILE_BYTES_MAX + 1));
	int r = text ? 0 : -ENOMEM;

	ret->list = NULL;
	if (r == 0 && client_file_find_user_path(if_accessible, ret->path))
		r = read_endpoints(text, ret);
	if (r == 0 && !ret->list) {
		memcpy(ret->path, CLIENT_FILE_SYSTEM, sizeof CLIENT_FILE_SYSTEM);
		r = read_endpoints(text, ret);
	}
	free(text);
	return r;
}

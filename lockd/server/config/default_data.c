/* SPDX-License-Identifier: Apache-2.0 */
#include "default_data.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <pwd.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define REFUSE(error, ...) ((void)snprintf((error)->text, sizeof(error)->text, __VA_ARGS__), -1)

static const char local[] = "./lockd-data";

/* A relative value is ignored, as the XDG Base Directory Specification requires. */
static void find_state_directory(char ret[CONFIG_TEXT_BYTES_MAX]) {
	const char *base = getenv("XDG_STATE_HOME"), *below = "";

	if (!base || *base != '/') {
		const struct passwd *user;

		base = getenv("HOME");
		below = "/.local/state";
		if (!base || *base != '/')
			base = (user = getpwuid(geteuid())) ? user->pw_dir : "";
	}
	if (*base != '/' || snprintf(ret, CONFIG_TEXT_BYTES_MAX, "%s%s/lockd", base, below) >= CONFIG_TEXT_BYTES_MAX)
		*ret = '\0';
}

void default_data_choose(char ret[CONFIG_TEXT_BYTES_MAX]) {
	if (faccessat(AT_FDCWD, local, F_OK, AT_SYMLINK_NOFOLLOW) == 0)
		memcpy(ret, local, sizeof local);
	else
		find_state_directory(ret);
}

/* Opening the data directory reports a failure. */
static void create_parents(char *path) {
	for (char *slash = path; (slash = strchr(slash + 1, '/'));) {
		*slash = '\0';
		(void)mkdir(path, 0700);
		*slash = '/';
	}
}

int default_data_prepare(struct config *config, bool writes, struct config_error *error) {
	char state[CONFIG_TEXT_BYTES_MAX], target[PATH_MAX] = "", here[PATH_MAX] = "";
	const bool is_local = strcmp(config->data, local) == 0;
	bool is_link;

	find_state_directory(state);
	if (!config->data_is_default || (!is_local && strcmp(config->data, state) != 0))
		return 0;
	if (!*state)
		return is_local ? 0 : REFUSE(error, "this user has no usable home directory: specify --data");
	is_link = readlink(state, target, sizeof target - 1) > 0;
	if (!is_local && is_link && access(state, F_OK) < 0 && errno == ENOENT)
		return REFUSE(error,
			      "the data directory %.255s, to which %s links, is missing: specify --data, or remove the "
			      "link to start an empty cluster",
			      target, state);
	/* Several nodes can each have their own ./lockd-data, and only the first one gets the link. */
	if (is_local && config_directory_has(state, "lock") && !(is_link && config_directory_has(local, "lock")))
		return REFUSE(error, "%s exists, but a node has also used %s: specify one of them with --data", local,
			      state);
	if (writes)
		create_parents(state);
	if (writes && is_local && realpath(local, here) && symlink(here, state) < 0 && strcmp(here, target) != 0)
		(void)snprintf(config->warning, sizeof config->warning,
			       "this node finds its data only in this working directory; add --data %.255s", here);
	return 0;
}

/* SPDX-License-Identifier: Apache-2.0 */
/* lockctl-gate: runs lockctl-singleton with only the LOCKD_ variables. systemd starts the gate as root, but with the
 * service's environment, which the service's user may control. This program is linked statically, so that variables
 * such as LD_PRELOAD cannot load code into it. */
#include "cli/base/singleton_names.h"

#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

int main(int argc, char **argv) {
	const char *slash = argc > 0 ? strrchr(argv[0], '/') : NULL;
	char path[PATH_MAX], **kept = environ;

	if (!slash) {
		(void)fputs("lockctl: singleton: lockctl-gate must be run by its full path\n", stderr);
		return SINGLETON_EXIT_CLOSED;
	}
	for (char **variable = environ; *variable; variable++)
		if (!strncmp(*variable, "LOCKD_", strlen("LOCKD_")))
			*kept++ = *variable;
	*kept = NULL;

	(void)snprintf(path, sizeof path, "%.*s/lockctl-singleton", (int)(slash - argv[0]), argv[0]);
	(void)execv(path, argv);
	(void)fprintf(stderr, "lockctl: singleton: cannot run %s: %s; check the installation\n", path, strerror(errno));
	return SINGLETON_EXIT_CLOSED;
}

/* SPDX-License-Identifier: Apache-2.0 */
/* Runs top, cert and setup in separate programs: loading ncurses or OpenSSL takes longer than most subcommands. */
#include "cli/args/arguments.h"
#include "cli/args/mistakes.h"
#include "cli/base/report.h"

#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

int verb_companion(const struct arguments *arguments) {
	const char *verb = arguments->verb->name;
	const char *helper = verb_is_in_family(arguments->verb, "setup") ? "cert" : verb;
	char self[PATH_MAX], path[PATH_MAX + 64];
	ssize_t n = readlink("/proc/self/exe", self, sizeof self);
	int folder = n > 0 ? (int)n : 0;

	while (folder > 0 && self[folder - 1] != '/')
		folder--;
	(void)snprintf(path, sizeof path, "%.*s%s%.*s", folder, self, LOCKCTL_COMPANIONS, (int)strcspn(helper, " "),
		       helper);
	/* The helper parses the command line again. A failure here only repeats the warnings. */
	(void)setenv(MISTAKES_VARIABLE, "off", 1);
	(void)execv(path, arguments->argv);
	report("%s: cannot run the helper program %s: %s; check the installation", verb, path, strerror(errno));
	return EXIT_OTHER;
}

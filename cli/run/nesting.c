/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/run/nesting.h"

#include "cli/base/report.h"

#include <lockd/lockd.h>
#include <stdlib.h>
#include <string.h>

/* Each line is "NAME TOKEN", and a name can contain spaces. */
static bool is_listed(const char *lines, const char *name) {
	while (*lines) {
		const size_t n = strcspn(lines, "\n");
		const char *space = memrchr(lines, ' ', n);

		if (space && (size_t)(space - lines) == strlen(name) && strncmp(lines, name, strlen(name)) == 0)
			return true;
		lines += n + (lines[n] == '\n');
	}
	return false;
}

void nesting_warn(const struct arguments *arguments) {
	const char *const *names = arguments->n_names > 0 ? arguments->names : arguments->operands;
	const char *held = getenv("LOCKD_TOKENS");

	if (!held || arguments->permits_of == 0 || arguments->wait_ms == LOCKD_TRY)
		return;
	for (size_t i = 0; i == 0 || i < arguments->n_names; i++) {
		if (!is_listed(held, names[i]))
			continue;
		report("%s: warning: an enclosing lockctl already holds %s, so this nested request can deadlock as soon as another request waits; acquire the lock only once",
		       arguments->verb->name, names[i]);
		return;
	}
}

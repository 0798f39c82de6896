/* SPDX-License-Identifier: Apache-2.0 */
/* lockctl-singleton: the programs that systemd runs for a service with a drop-in from `lockctl singleton`. See
 * docs/adr/0033-singletons-with-a-companion-unit.md. It is separate from lockctl, because it loads libsystemd. */
#include "cli/base/report.h"
#include "cli/base/singleton_names.h"
#include "cli/singleton/fence.h"
#include "cli/singleton/gate.h"
#include "cli/singleton/holder.h"

#include <fnmatch.h>
#include <string.h>
#include <sys/stat.h>

int main(int argc, char **argv) {
	struct runtime runtime;

	if (argc < 3 || fnmatch("?*.service", argv[2], FNM_PATHNAME) != 0) {
		report("singleton: only systemd runs this program; see SINGLETONS in lockctl-singleton(1)");
		return SINGLETON_EXIT_CLOSED;
	}
	(void)umask(0077);
	/* The service may treat GATE_EXIT_FAILED as success, so the second check must not return it. */
	if (runtime_open(&runtime, argv[2]))
		return !strcmp(argv[1], "admit") ? GATE_EXIT_FAILED : SINGLETON_EXIT_CLOSED;

	if (!strcmp(argv[1], "admit"))
		return gate_admit(&runtime, argv + 3);
	if (!strcmp(argv[1], "check"))
		return gate_check(&runtime);
	if (!strcmp(argv[1], "hold"))
		return holder_run(&runtime);
	if (!strcmp(argv[1], "fence")) {
		fence(&runtime);
		return 0;
	}
	report("singleton: unknown action '%s'; regenerate the drop-in with 'lockctl singleton'", argv[1]);
	return SINGLETON_EXIT_CLOSED;
}

/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/setup/commands.h"

#include "cli/base/report.h"
#include "cli/setup/generate.h"
#include "cli/setup/instructions.h"

int setup_require_hosts(const struct arguments *arguments) {
	if (host_list_exists(arguments->dir))
		return 0;
	report("%s: %s has no hosts; run 'lockctl setup hosts HOST...', or select another directory with --dir",
	       arguments->verb->name, arguments->dir);
	return EXIT_USAGE;
}

int setup_refresh(const char *directory) {
	AUTHORITY_SCOPED(authority);
	struct host_list list;
	bool changed = false;
	int r;

	if (!host_list_exists(directory))
		return 0;
	if ((r = authority_open(directory, &authority)) || (r = host_list_read(&authority, &list)) ||
	    (r = setup_generate(&authority, &changed)))
		return r;
	if (changed)
		instructions_to_install(authority.directory, &list);
	return 0;
}

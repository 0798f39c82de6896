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
	struct authority authority;
	struct host_list list;
	bool changed = false;
	int r;

	if (!host_list_exists(directory))
		return 0;
	if ((r = authority_open(directory, &authority)))
		return r;
	r = host_list_read(&authority, &list);
	if (r == 0)
		r = setup_generate(&authority, &changed);
	if (r == 0 && changed)
		instructions_to_install(authority.directory, &list);
	authority_close(&authority);
	return r;
}

/* SPDX-License-Identifier: Apache-2.0 */
/* cert replace-ca: takes one step of replacement.h, and prints what must follow it. */
#include "cli/base/report.h"
#include "cli/cert/commands.h"
#include "cli/cert/replacement.h"
#include "cli/setup/commands.h"
#include "cli/setup/host_list.h"

#include <string.h>

static const struct {
	const char *name;
	int (*take)(struct authority *);
	const char *afterwards;
} steps[] = {
	{"begin", replacement_begin,
	 "Restart the programs that read ca.crt only at startup, as Go, Java and Node.js\n"
	 "programs do. When 'lockctl health' shows no warning about CAs, run:\n"
	 "  lockctl cert replace-ca switch\n"
	 "The old CA has full access until the step 'finish' is installed."},
	{"switch", replacement_switch,
	 "Browsers need the new ca.crt. A client that still has its old certificate loses\n"
	 "access with the next step. When 'lockctl health' advises that step, run:\n"
	 "  lockctl cert replace-ca finish\n"
	 "The old CA has full access until that step is installed."},
	{"finish", replacement_finish,
	 "The old CA then has no access. Bearer tokens are unchanged: if they may have been\n"
	 "stolen too, revoke their users and add them again. Also check 'lockctl rule ls'\n"
	 "and 'lockctl cluster members' for changes that an intruder may have made."},
	{"cancel", replacement_cancel, "The present CA stays in use."},
};

int cert_replace_ca(const struct arguments *arguments) {
	struct authority authority;
	size_t i = 0;
	int r;

	while (i < sizeof steps / sizeof *steps && strcmp(steps[i].name, arguments->operands[0]) != 0)
		i++;
	if (i == sizeof steps / sizeof *steps) {
		report("cert replace-ca: '%s': expected the step begin, switch, finish or cancel",
		       arguments->operands[0]);
		return EXIT_USAGE;
	}
	if ((r = authority_open(arguments->dir, &authority)))
		return r;
	r = steps[i].take(&authority);
	authority_close(&authority);
	if (r || (r = setup_refresh(arguments->dir)))
		return r;
	if (host_list_exists(arguments->dir))
		printf("\nThen copy each directory in %s/users to its clients again.\n", authority.directory);
	else
		printf("\nCopy the files of each node, gateway and user in %s to its machine again.\n",
		       authority.directory);
	puts(steps[i].afterwards);
	return 0;
}

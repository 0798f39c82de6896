/* SPDX-License-Identifier: Apache-2.0 */
/* lockctl-cert implements the `lockctl cert` and `lockctl setup` subcommands. lockctl runs this program and passes on
 * its command line, so that lockctl itself does not need OpenSSL. */
#include "cli/base/report.h"
#include "cli/cert/commands.h"
#include "cli/setup/commands.h"

#include <locale.h>
#include <string.h>

static const struct {
	const char *verb;
	int (*run)(const struct arguments *);
	bool outdates_copies; /* it can change files that `lockctl setup` has copied to the hosts' directories */
} own[] = {
	{"cert nodes", cert_nodes, true},
	{"cert user", cert_user, false},
	{"cert gateway", cert_gateway, true},
	{"cert renew", cert_renew, true},
	{"cert revoke", cert_revoke, true},
	{"cert reinstate", cert_reinstate, true},
	{"cert replace-ca", cert_replace_ca, false},
	{"cert ls", cert_ls, false},
	{"setup hosts", setup_hosts, false},
	{"setup user", setup_user, false},
	{"setup install", setup_install, false},
	{"setup merge", setup_merge, false},
	{"setup export", setup_export, false},
};

int main(int argc, char **argv) {
	struct arguments arguments;
	int r;

	(void)setlocale(LC_ALL, "");
	r = arguments_parse(argc, argv, &arguments);
	if (r)
		return r;
	for (size_t i = 0; i < sizeof own / sizeof *own; i++) {
		if (!arguments.verb || strcmp(arguments.verb->name, own[i].verb) != 0)
			continue;
		r = own[i].run(&arguments);
		/* A subcommand that has failed for one holder may have succeeded for others. */
		if (own[i].outdates_copies && r != EXIT_USAGE && setup_refresh(arguments.dir) != 0)
			r = EXIT_OTHER;
		return r ? r : report_stdout();
	}
	report("do not run this helper program directly; use 'lockctl cert'");
	return EXIT_USAGE;
}

/* SPDX-License-Identifier: Apache-2.0 */
/* lockctl: locks, sessions, elections and members of a lockd cluster on the command line. It uses nothing of the project but the
 * public client library. */
#include "cli/args/arguments.h"
#include "cli/args/connection.h"
#include "cli/args/help.h"
#include "cli/base/report.h"
#include "cli/base/signals.h"

#include <locale.h>
#include <lockd_version.h>
#include <stdio.h>

static int run_with_client(const struct arguments *arguments) {
	struct lockd_client *client;
	int r = connection_open(arguments, &client);

	if (r)
		return r;
	r = arguments->verb->run_with_client(client, arguments);
	lockd_close(client);
	return r;
}

int main(int argc, char **argv) {
	struct arguments arguments;
	int r;

	signals_init_process_1();
	(void)setlocale(LC_ALL, ""); /* tables are aligned by what the terminal shows */
	r = arguments_parse(argc, argv, &arguments);
	if (r)
		return r;

	if (arguments_given(&arguments, OPTION_VERSION)) {
		puts("lockctl " LOCKD_VERSION);
	} else if (!arguments_given(&arguments, OPTION_HELP)) {
		r = arguments.verb->run ? arguments.verb->run(&arguments) : run_with_client(&arguments);
	} else if (arguments.verb) {
		verb_print_help(arguments.verb);
	} else if (arguments.family) {
		verb_print_family(arguments.family);
	} else {
		verb_print_overview();
	}
	return r ? r : report_stdout();
}

/* SPDX-License-Identifier: Apache-2.0 */
#include "reset_command.h"

#include "lockd/store/reset.h"

#include <errno.h>
#include <stdio.h>
#include <sysexits.h>

int reset_command_run(const char *data, bool confirmed, bool starts_over) {
	const enum reset_mode mode = starts_over ? RESET_START_OVER : RESET_JOIN_ONLY;
	char name[RESET_NAME_BYTES_MAX];
	struct store_error error;
	int r = reset_directory(data, confirmed ? mode : RESET_DRY_RUN, name, &error);

	/* Success would let the operator believe that the node's data, which is elsewhere, is out of use. */
	if (r == -ENOENT || r == -ENOTDIR) {
		fprintf(stderr, "lockd: %s; if a node has run on this machine, specify its --config or --data\n",
			error.text);
		return EX_NOINPUT;
	}
	if (r < 0 && r != -EALREADY) {
		fprintf(stderr, "lockd: %s%s\n", error.text,
			r == -EACCES   ? "; run the command as root or as the node's user"
			: r == -ENOSPC ? "; free some space and run the command again"
				       : "");
		return EX_IOERR;
	}
	if (r == -EALREADY)
		printf("%s.\n", error.text);
	else
		printf("The node's files %s to %s/%s.\n", confirmed ? "were moved" : "would be moved", data, name);
	printf("At its next start, the node belongs to no cluster. %s\n",
	       starts_over
		       ? "If none of its peers does,\nthey bootstrap an empty one, which knows none of the old locks."
		       : "It waits to be added, and\nneeds a peer line for a running member. To let it bootstrap an "
			 "empty cluster\ninstead, repeat this command with --start-over.");
	if (confirmed)
		return 0;
	(void)fflush(stdout); /* The plan comes before the message on standard error. */
	fprintf(stderr, "lockd: nothing was changed: add --yes to proceed\n");
	return EX_USAGE;
}

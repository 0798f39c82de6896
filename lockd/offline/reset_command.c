/* SPDX-License-Identifier: Apache-2.0 */
#include "reset_command.h"

#include "lockd/store/reset.h"

#include <errno.h>
#include <stdio.h>
#include <sysexits.h>

int reset_command_run(const char *data, bool confirmed) {
	char name[RESET_NAME_BYTES_MAX];
	struct store_error error;
	int r = reset_directory(data, !confirmed, name, &error);

	if (r == -EALREADY) {
		printf("%s.\n", error.text);
		return 0;
	}
	/* Success would let the operator believe that the node's data, which is elsewhere, is out of use. */
	if (r == -ENOENT || r == -ENOTDIR) {
		fprintf(stderr, "lockd: %s; if a node has run on this machine, specify its --config or --data\n",
			error.text);
		return EX_NOINPUT;
	}
	if (r < 0) {
		fprintf(stderr, "lockd: %s%s\n", error.text,
			r == -EACCES   ? "; run the command as root or as the node's user"
			: r == -ENOSPC ? "; free some space and run the command again"
				       : "");
		return EX_IOERR;
	}
	printf("The node's files %s to %s/%s.\n"
	       "At its next start, the node belongs to no cluster. It waits to be added, or\n"
	       "bootstraps a new cluster if none of its peers belongs to one.\n",
	       confirmed ? "were moved" : "would be moved", data, name);
	if (confirmed)
		return 0;
	(void)fflush(stdout); /* The plan comes before the message on standard error. */
	fprintf(stderr, "lockd: nothing was changed: add --yes to proceed\n");
	return EX_USAGE;
}

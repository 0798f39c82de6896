/* SPDX-License-Identifier: Apache-2.0 */
#include "reset_command.h"

#include "common/net/address.h"
#include "lockd/store/reset.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sysexits.h>

/* If superseded nodes list only each other, they bootstrap a second cluster after their reset, and nothing stops it. */
static int check_successor_is_listed(const char *data, const char *const *peers, size_t n_peers) {
	char successor[ADDRESS_BYTES_MAX];

	reset_find_successor(data, successor, sizeof successor);
	if (!*successor || n_peers == 0)
		return 0;
	for (size_t i = 0; i < n_peers; i++)
		if (strcmp(peers[i], successor) == 0)
			return 0;
	fprintf(stderr,
		"lockd: nothing was changed: the new cluster has a node at %s, but no peer line has that address, so this "
		"node could bootstrap a second cluster after its reset. Add the line 'peer = ID %s CLIENT-ADDRESS'. If "
		"another peer line already leads to the new cluster, delete %s/" FOLDER_SUPERSEDED
		" and repeat the reset\n",
		successor, successor, data);
	return EX_USAGE;
}

int reset_command_run(const char *data, bool confirmed, const char *const *peers, size_t n_peers) {
	char name[RESET_NAME_BYTES_MAX];
	struct store_error error;
	int r = check_successor_is_listed(data, peers, n_peers);

	if (r != 0)
		return r;
	r = reset_directory(data, !confirmed, name, &error);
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
	       "bootstraps a new cluster if none of its peers belongs to one. To join a\n"
	       "cluster, it therefore needs a peer line for a running member.\n",
	       confirmed ? "were moved" : "would be moved", data, name);
	if (confirmed)
		return 0;
	(void)fflush(stdout); /* The plan comes before the message on standard error. */
	fprintf(stderr, "lockd: nothing was changed: add --yes to proceed\n");
	return EX_USAGE;
}

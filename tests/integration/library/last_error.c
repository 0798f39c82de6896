/* SPDX-License-Identifier: Apache-2.0 */
/* Tries to reach a node with the default options, and prints lockd_last_error(). */
#include <lockd/lockd.h>
#include <stdio.h>

int main(void) {
	struct lockd_node_list *nodes = NULL;
	struct lockd_client *client;
	enum lockd_status status;
	char text[512];

	if (lockd_open(NULL, &client) != LOCKD_OK)
		return 2;
	status = lockd_nodes(client, 60000, &nodes);
	lockd_last_error(client, text, sizeof text);
	puts(text);
	lockd_node_list_free(nodes);
	lockd_close(client);
	return status != LOCKD_OK;
}

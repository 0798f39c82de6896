/* SPDX-License-Identifier: Apache-2.0 */
/* tunnel-lock TOKEN_FILE: takes a lock through the URL in LOCKD_ENDPOINTS, and prints the holder's host. */
#include <lockd/lockd.h>
#include <stdio.h>

enum { PATIENCE_MS = 60000 };

static int print_host(void *client, struct lockd_hold *hold) {
	struct lockd_lock_list *list;
	const enum lockd_status status = lockd_show(client, "program", NULL, PATIENCE_MS, &list);

	(void)hold;
	if (status != LOCKD_OK)
		return status;
	puts(list->locks[0].holder.host);
	lockd_lock_list_free(list);
	return LOCKD_OK;
}

int main(int argc, char **argv) {
	const struct lockd_access access = {.size = sizeof access, .bearer_token_file = argv[argc - 1]};
	struct lockd_client *client;
	int r = lockd_open_with(&access, &client);

	if (r == LOCKD_OK) {
		r = lockd_run(client, "program", PATIENCE_MS, NULL, print_host, client);
		lockd_close(client);
	}
	if (r != LOCKD_OK)
		fprintf(stderr, "%s\n", lockd_status_text(r));
	return r != LOCKD_OK;
}

/* SPDX-License-Identifier: Apache-2.0 */
/* Opens clients without closing them until a node refuses one. Prints their number and the error, and waits. */
#include <lockd/lockd.h>
#include <lockd/watch.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

int main(void) {
	for (int n = 0; n < 500; n++) {
		struct lockd_client *client;
		struct lockd_views *views;
		char error[1024];

		if (lockd_open(NULL, &client) != LOCKD_OK)
			return 1;
		while (lockd_look(client, "absent", NULL, 500, &views) != LOCKD_NOT_FOUND) {
			lockd_last_error(client, error, sizeof error);
			if (!strstr(error, "refused: "))
				continue;
			(void)fprintf(stderr, "%d clients: %s\n", n, error);
			return pause();
		}
	}
	return 1;
}

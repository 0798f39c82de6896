/* SPDX-License-Identifier: Apache-2.0 */
/* The shortest use of a lock: the example of README.md. */
#include <lockd/lockd.h>
#include <stdio.h>

/* Runs under the lock. A signal means that it was recalled or is being lost. */
static int work(void *user, struct lockd_hold *hold) {
	(void)user;
	/* Pass the fencing token to the protected resource. */
	printf("token %llu\n", (unsigned long long)lockd_hold_token(hold, NULL));
	for (int step = 1; step <= 3; step++) {
		if (lockd_hold_signal(hold))
			return LOCKD_CANCELLED;
		printf("step %d\n", step);
	}
	return 0;
}

int main(void) {
	struct lockd_client *client;
	int result = lockd_open(NULL, &client);

	if (result == LOCKD_OK) {
		/* Waits up to 30 s for the lock. */
		result = lockd_run(client, "jobs/nightly", 30000, NULL, work, NULL);
		lockd_close(client);
	}
	if (result != LOCKD_OK)
		fprintf(stderr, "jobs/nightly: %s\n", lockd_status_text(result));
	return result != LOCKD_OK;
}

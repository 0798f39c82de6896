/* SPDX-License-Identifier: Apache-2.0 */
/* Leads whenever it is elected. It stops leading when its lock is recalled, revoked or about to expire, and then
 * campaigns again.
 *
 *   election NAME VALUE [--endpoints E]
 *
 * VALUE is published while this process leads, and is usually an address; "lockctl observe NAME" shows it. SIGINT and
 * SIGTERM end the program, which releases the lock first. */
#include <lockd/lockd.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>

static struct lockd_canceller stop;

static void on_signal(int number) {
	(void)number;
	lockd_run_cancel(&stop);
}

static int lead(void *user, struct lockd_hold *hold) {
	(void)user;
	printf("leading with token %llu\n", (unsigned long long)lockd_hold_token(hold, NULL));
	while (!lockd_hold_wait(hold, 1000)) {
		/* A real leader does one step of its work here, and passes the token to each resource. */
	}
	printf("not leading any more\n");
	return 0;
}

int main(int argc, char **argv) {
	struct lockd_run_options run_options = {.size = sizeof run_options, .canceller = &stop};
	struct sigaction action = {.sa_handler = on_signal, .sa_flags = SA_RESTART};
	struct lockd_options options = {0};
	struct lockd_client *client;
	char reason[512];
	int result;

	if (argc == 5 && strcmp(argv[3], "--endpoints") == 0)
		options.endpoints = argv[4];
	else if (argc != 3)
		return fprintf(stderr, "usage: election NAME VALUE [--endpoints E]\n"), 2;
	setvbuf(stdout, NULL, _IOLBF, 0);
	sigaction(SIGINT, &action, NULL);
	sigaction(SIGTERM, &action, NULL);
	if (lockd_open(&options, &client) != LOCKD_OK)
		return fprintf(stderr, "election: malformed endpoints\n"), 2;

	run_options.value = argv[2];
	result = lockd_lead(client, argv[1], &run_options, lead, NULL);
	if (result != LOCKD_CANCELLED) {
		lockd_last_error(client, reason, sizeof reason);
		fprintf(stderr, "election: %s: %s (%s)\n", argv[1], lockd_status_text(result), reason);
	}
	lockd_close(client);
	return result != LOCKD_CANCELLED;
}

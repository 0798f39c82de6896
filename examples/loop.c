/* SPDX-License-Identifier: Apache-2.0 */
/* A single-threaded event loop. It waits for the lock NAME, and meanwhile answers each line of input with whether it
 * holds the lock. Callbacks run inside lockd_dispatch(), so they need no mutex.
 *
 *   loop NAME       connects to LOCKD_ENDPOINTS; exits at the end of the input, or on recall or loss of the lock */
#include <lockd/lockd.h>
#include <poll.h>
#include <stdbool.h>
#include <stdio.h>
#include <unistd.h>

struct program {
	const char *name;
	struct lockd_session *session;
	struct lockd_hold *hold; /* NULL while waiting */
	int signal_fd;           /* readable when the program must stop using the lock; -1 while waiting */
	enum lockd_status failed;
};

static void on_hold(void *user, enum lockd_status status, struct lockd_hold *hold) {
	struct program *program = user;

	program->hold = hold;
	program->failed = status == LOCKD_OK ? lockd_hold_fd(hold, &program->signal_fd) : status;
}

static void on_session(void *user, enum lockd_status status, struct lockd_session *session) {
	struct program *program = user;
	const struct lockd_with with = {
		.size = sizeof with, .names = &program->name, .n_names = 1, .wait_ms = LOCKD_FOREVER};

	program->session = session;
	if (status == LOCKD_OK)
		status = lockd_acquire_with_async(session, &with, on_hold, program, NULL);
	program->failed = status;
}

/* Returns false at the end of the input. */
static bool answer(const struct program *program) {
	char input[256];

	if (read(STDIN_FILENO, input, sizeof input) <= 0)
		return false;
	if (!program->hold)
		printf("waiting\n");
	else if (!lockd_hold_signal(program->hold))
		printf("holding, token %llu\n", (unsigned long long)lockd_hold_token(program->hold, NULL));
	return true;
}

int main(int argc, char **argv) {
	struct program program = {.name = argv[1], .signal_fd = -1};
	struct pollfd ready[3] = {
		{.fd = STDIN_FILENO, .events = POLLIN}, {.events = POLLIN}, {.fd = -1, .events = POLLIN}};
	struct lockd_client *client;
	bool more = true, failed;

	if (argc != 2)
		return fprintf(stderr, "usage: loop NAME\n"), 2;
	setvbuf(stdout, NULL, _IOLBF, 0);
	if (lockd_open(NULL, &client) != LOCKD_OK)
		return fprintf(stderr, "loop: malformed endpoints\n"), 2;
	program.failed = lockd_poll_fd(client, &ready[1].fd);
	if (program.failed == LOCKD_OK)
		program.failed = lockd_session_open_async(client, NULL, on_session, &program);

	while (more && program.failed == LOCKD_OK && poll(ready, 3, -1) >= 0 && !ready[2].revents) {
		if (ready[1].revents)
			(void)lockd_dispatch(client);
		if (ready[0].revents)
			more = answer(&program);
		ready[2].fd = program.signal_fd;
	}

	failed = program.failed != LOCKD_OK || ready[2].revents; /* saved first, because closing runs callbacks too */
	if (ready[2].revents)
		fprintf(stderr, "loop: %s: the lock was recalled or lost\n", program.name);
	else if (failed)
		fprintf(stderr, "loop: %s: %s\n", program.name, lockd_status_text(program.failed));
	(void)lockd_session_close(program.session, 5000);
	lockd_close(client);
	return failed;
}

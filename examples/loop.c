/* SPDX-License-Identifier: Apache-2.0 */
/* A single-threaded event loop. It waits for the lock NAME, and meanwhile answers each line of input with whether it
 * holds the lock. Callbacks run inside lockd_dispatch(), so they need no mutex.
 *
 *   loop NAME       connects to LOCKD_ENDPOINTS; exits at the end of the input */
#include <lockd/lockd.h>
#include <poll.h>
#include <stdbool.h>
#include <stdio.h>
#include <unistd.h>

struct program {
	const char *name;
	struct lockd_session *session;
	uint64_t token; /* 0: the lock is not held */
	enum lockd_status failed;
};

static void on_grant(void *user, enum lockd_status status, const struct lockd_grant *grant) {
	struct program *program = user;

	program->failed = status;
	program->token = status == LOCKD_OK ? grant->token : 0;
}

static void on_session(void *user, enum lockd_status status, struct lockd_session *session) {
	struct program *program = user;

	program->session = session;
	if (status == LOCKD_OK)
		status = lockd_acquire_async(session, program->name, NULL, LOCKD_FOREVER, on_grant, program, NULL);
	program->failed = status;
}

static void on_state(void *user, struct lockd_session *session, enum lockd_session_state state) {
	struct program *program = user;

	(void)session;
	if (state == LOCKD_EXPIRED)
		program->failed = LOCKD_SESSION_EXPIRED;
}

/* Returns false at the end of the input. */
static bool answer(const struct program *program) {
	char input[256];

	if (read(STDIN_FILENO, input, sizeof input) <= 0)
		return false;
	if (program->token)
		printf("holding, token %llu\n", (unsigned long long)program->token);
	else
		printf("waiting\n");
	return true;
}

int main(int argc, char **argv) {
	struct program program = {.name = argv[1]};
	struct lockd_session_options options = {.on_state = on_state, .user = &program};
	struct pollfd ready[2] = {{.fd = STDIN_FILENO, .events = POLLIN}, {.events = POLLIN}};
	struct lockd_client *client;
	bool more = true, failed;

	if (argc != 2)
		return fprintf(stderr, "usage: loop NAME\n"), 2;
	setvbuf(stdout, NULL, _IOLBF, 0);
	if (lockd_open(NULL, &client) != LOCKD_OK)
		return fprintf(stderr, "loop: malformed endpoints\n"), 2;
	program.failed = lockd_poll_fd(client, &ready[1].fd);
	if (program.failed == LOCKD_OK)
		program.failed = lockd_session_open_async(client, &options, on_session, &program);

	while (more && program.failed == LOCKD_OK && poll(ready, 2, -1) >= 0) {
		if (ready[1].revents)
			(void)lockd_dispatch(client);
		if (ready[0].revents)
			more = answer(&program);
	}

	failed = program.failed != LOCKD_OK; /* saved first, because closing runs callbacks too */
	if (failed)
		fprintf(stderr, "loop: %s: %s\n", program.name, lockd_status_text(program.failed));
	(void)lockd_session_close(program.session, 5000);
	lockd_close(client);
	return failed;
}

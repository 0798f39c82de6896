/* SPDX-License-Identifier: Apache-2.0 */
/* Leads an election and hands the leadership to its next version, so that no other candidate is elected in between.
 *
 *   successor NAME VALUE FILE
 *
 * FILE is a handover file that only its owner can read. It contains the leader's session ID and the secret with which a
 * successor inherits the session. On SIGTERM, the program exits and reserves the leadership for a process that is
 * started with the same file within 30 seconds. After a crash, the successor waits until the old lease has expired.
 * The program also exits when its lock is recalled or lost. */
#include <errno.h>
#include <fcntl.h>
#include <lockd/lockd.h>
#include <poll.h>
#include <signal.h>
#include <stdbool.h>
#include <stdio.h>
#include <string.h>
#include <sys/random.h>
#include <sys/signalfd.h>
#include <unistd.h>

enum { LINGER_MS = 30 * 1000, TIMEOUT_MS = 10 * 1000, SECRET_BYTES = 16 };

struct will {
	char session[64], secret[2 * SECRET_BYTES + 1];
};

static bool read_will(const char *path, struct will *ret) {
	FILE *file = fopen(path, "r");
	bool whole;

	if (!file)
		return false;
	whole = fscanf(file, "%63s %32s", ret->session, ret->secret) == 2;
	(void)fclose(file);
	return whole;
}

/* The file is replaced atomically, so a successor reads either the old or the new contents. */
static bool write_will(const char *path, const struct will *will) {
	char partial[4096];
	int fd;

	if (snprintf(partial, sizeof partial, "%s.new", path) >= (int)sizeof partial)
		return false;
	fd = open(partial, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
	if (fd < 0)
		return false;
	if (dprintf(fd, "%s %s\n", will->session, will->secret) < 0 || fsync(fd) != 0) {
		(void)close(fd);
		return false;
	}
	return close(fd) == 0 && rename(partial, path) == 0;
}

static bool invent_secret(char ret[2 * SECRET_BYTES + 1]) {
	unsigned char bytes[SECRET_BYTES];

	if (getentropy(bytes, sizeof bytes) != 0)
		return false;
	for (size_t i = 0; i < sizeof bytes; i++)
		(void)snprintf(ret + 2 * i, 3, "%02x", bytes[i]);
	return true;
}

/* Inherits the predecessor's leadership. Returns NULL if there is none. */
static struct lockd_hold *succeed(struct lockd_client *client, const char *path, struct lockd_session **ret_session) {
	struct will will;
	enum lockd_status status;

	if (!read_will(path, &will))
		return NULL;
	status = lockd_session_inherit(client, NULL, will.session, will.secret, LINGER_MS, ret_session);
	if (status != LOCKD_OK) {
		fprintf(stderr, "successor: cannot inherit the previous session: %s\n", lockd_status_text(status));
		return NULL;
	}
	return lockd_session_next_hold(*ret_session, NULL);
}

static struct lockd_hold *campaign(struct lockd_session *session, const char *name, const char *value) {
	const struct lockd_with with = {
		.size = sizeof with, .names = &name, .n_names = 1, .value = value, .wait_ms = LOCKD_FOREVER};
	struct lockd_hold *hold;

	return lockd_acquire_with(session, &with, LOCKD_FOREVER, &hold) == LOCKD_OK ? hold : NULL;
}

/* Enables session handover to any process that is started with this file. */
static bool make_will(struct lockd_session *session, const char *path) {
	struct will will;

	(void)snprintf(will.session, sizeof will.session, "%s", lockd_session_id(session));
	return invent_secret(will.secret) && write_will(path, &will) &&
	       lockd_session_entrust(session, will.secret, LINGER_MS, TIMEOUT_MS) == LOCKD_OK;
}

int main(int argc, char **argv) {
	struct pollfd ready[2] = {{.events = POLLIN}, {.events = POLLIN}};
	struct lockd_client *client;
	struct lockd_session *session = NULL;
	struct lockd_hold *hold;
	sigset_t signals;

	if (argc != 4)
		return fprintf(stderr, "usage: successor NAME VALUE FILE\n"), 2;
	/* SIGTERM is received through a descriptor. */
	sigemptyset(&signals);
	sigaddset(&signals, SIGTERM);
	(void)pthread_sigmask(SIG_BLOCK, &signals, NULL);

	if (lockd_open(NULL, &client) != LOCKD_OK)
		return 1;
	hold = succeed(client, argv[3], &session);
	if (!session && lockd_session_open(client, NULL, TIMEOUT_MS, &session) != LOCKD_OK)
		return fprintf(stderr, "successor: cannot open a session\n"), 1;
	if (!hold)
		hold = campaign(session, argv[1], argv[2]);
	if (!hold || !make_will(session, argv[3]))
		return fprintf(stderr, "successor: the campaign or the handover setup failed\n"), 1;

	printf("leading with token %llu\n", (unsigned long long)lockd_hold_token(hold, NULL));
	(void)fflush(stdout);
	ready[0].fd = signalfd(-1, &signals, SFD_CLOEXEC);
	if (ready[0].fd < 0 || lockd_hold_fd(hold, &ready[1].fd) != LOCKD_OK)
		return fprintf(stderr, "successor: cannot create a file descriptor\n"), 1;
	while (poll(ready, 2, 1000) == 0 && !lockd_hold_signal(hold)) {
		/* A real leader does one step of its work here. */
	}

	/* A recalled lock must go to the next candidate, so it is not reserved for a successor. */
	if (lockd_hold_signal(hold)) {
		printf("not leading any more\n");
		(void)lockd_hold_release(hold, 0, TIMEOUT_MS);
		(void)lockd_session_close(session, TIMEOUT_MS);
	} else {
		(void)lockd_session_detach(session, TIMEOUT_MS);
	}
	lockd_close(client);
	return 0;
}

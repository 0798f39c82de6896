/* SPDX-License-Identifier: Apache-2.0 */
/* A user's program that stays at work while nodes come and go.
 *
 *   work FILE [LABEL]     against the cluster of LOCKD_ENDPOINTS, until FILE is removed
 *
 * One session keeps a lock all the time. Another one takes the lock "work/file" again and again and writes its token to
 * FILE, which all programs that run at once share: it must find a smaller one there, and nobody else at the file.
 * Prints how often it had the lock. Status 1: a call failed, a token was not greater, two had the lock, or the kept
 * lock was lost. */
#include <lockd/fence.h>
#include <lockd/lockd.h>

#include <fcntl.h>
#include <stdbool.h>
#include <stdio.h>
#include <string.h>
#include <sys/file.h>
#include <unistd.h>

enum { ANSWER_MS = 30000, TTL_MS = 30000 };

static struct lockd_client *client;
static const char *label = "work";

static int complain(const char *what, enum lockd_status status) {
	char reason[512];

	lockd_last_error(client, reason, sizeof reason);
	fprintf(stderr, "%s: %s: %s (%s)\n", label, what, lockd_status_text(status), reason);
	return -1;
}

static int open_session(struct lockd_session **ret) {
	const struct lockd_session_options options = {.ttl_ms = TTL_MS, .label = label};
	enum lockd_status status = lockd_session_open(client, &options, ANSWER_MS, ret);

	return status == LOCKD_OK ? 0 : complain("open a session", status);
}

/* The file is the resource: it holds the fence, and its own lock tells whether somebody else is at it. */
static int write_token(int fd, uint64_t token) {
	struct lockd_fence fence = {0};
	bool newer;

	if (flock(fd, LOCK_EX | LOCK_NB) != 0)
		return fprintf(stderr, "%s: somebody else has the lock too\n", label), -1;
	if (pread(fd, &fence, sizeof fence, 0) < 0)
		return perror(label), -1;
	newer = token > fence.token_max && lockd_fence_admit(&fence, token);
	if (!newer)
		fprintf(stderr, "%s: token %llu after %llu\n", label, (unsigned long long)token,
			(unsigned long long)fence.token_max);
	if (pwrite(fd, &fence, sizeof fence, 0) != (ssize_t)sizeof fence)
		return perror(label), -1;
	(void)flock(fd, LOCK_UN);
	return newer ? 0 : -1;
}

static int take_turn(struct lockd_session *session, int fd) {
	struct lockd_grant grant;
	enum lockd_status status = lockd_acquire(session, "work/file", label, LOCKD_FOREVER, ANSWER_MS, &grant);

	if (status != LOCKD_OK)
		return complain("acquire work/file", status);
	if (write_token(fd, grant.token) < 0)
		return -1;
	status = lockd_release(session, "work/file", grant.token, ANSWER_MS);
	return status == LOCKD_OK ? 0 : complain("release work/file", status);
}

static int work(const char *path, int fd) {
	struct lockd_session *keeper, *worker;
	struct lockd_grant kept;
	enum lockd_status status;
	char name[64];
	long turns = 0;

	snprintf(name, sizeof name, "work/kept/%s", label);
	if (open_session(&keeper) < 0 || open_session(&worker) < 0)
		return -1;
	status = lockd_acquire(keeper, name, NULL, LOCKD_TRY, ANSWER_MS, &kept);
	if (status != LOCKD_OK)
		return complain(name, status);
	for (; access(path, F_OK) == 0; turns++)
		if (take_turn(worker, fd) < 0)
			return -1;
	status = lockd_release(keeper, name, kept.token, ANSWER_MS);
	if (status != LOCKD_OK)
		return complain("the lock that was kept", status);
	printf("%s: %ld turns\n", label, turns);
	return turns > 0 ? 0 : -1;
}

int main(int argc, char **argv) {
	int fd, r;

	if (argc < 2 || argc > 3)
		return fprintf(stderr, "usage: work FILE [LABEL]\n"), 2;
	label = argc > 2 ? argv[2] : label;
	fd = open(argv[1], O_RDWR);
	if (fd < 0)
		return perror(argv[1]), 2;
	if (lockd_open(NULL, &client) != LOCKD_OK)
		return fprintf(stderr, "%s: no handle\n", label), 1;
	r = work(argv[1], fd);
	lockd_close(client);
	return r < 0 ? 1 : 0;
}

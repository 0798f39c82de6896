/* SPDX-License-Identifier: Apache-2.0 */
/* What becomes of a place in the queue whose program has given it up while the cluster could not hear that: on the
 * public header only.
 *
 *   given_up pause|restart|release
 *
 * A holds a lock, B waits for it in a session with the shortest TTL. The node stands still, or is down, until that is
 * over by B's clock. B is told so and closes its session. When the node is back and A releases the lock, it must be
 * free.
 *
 * `release` is the same with the lock itself: A gives it back while the node is down, until its lease is over. When the node
 * is back B must get the lock.
 *
 * A line on standard output says what the script is to do with the node; an empty line on standard input, that it is
 * done. */
#include <lockd/lockd.h>

#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

enum { TTL_MS = 3000, LONG_TTL_MS = 60000, PATIENCE_MS = 20000 };

struct program {
	struct lockd_client *client;
	struct lockd_session *session;
};

static void need(const char *what, enum lockd_status got, enum lockd_status want) {
	if (got == want)
		return;
	fprintf(stderr, "given_up: %s: %s instead of %s\n", what, lockd_status_name(got), lockd_status_name(want));
	exit(1);
}

static void node(const char *what) {
	char line[8];

	puts(what);
	if (!fgets(line, sizeof line, stdin))
		exit(1);
}

static struct program begin(const char *owner, uint32_t ttl_ms) {
	struct lockd_options options = {.owner = owner};
	struct lockd_session_options session = {.ttl_ms = ttl_ms};
	struct program program;

	need("open", lockd_open(&options, &program.client), LOCKD_OK);
	need("session", lockd_session_open(program.client, &session, PATIENCE_MS, &program.session), LOCKD_OK);
	return program;
}

static uint32_t count_waiters(struct lockd_client *client) {
	struct lockd_lock_list *list;
	uint32_t n;

	need("show", lockd_show(client, "x", NULL, PATIENCE_MS, &list), LOCKD_OK);
	n = list->locks[0].waiting;
	lockd_lock_list_free(list);
	return n;
}

static _Atomic int outcome = -1;

static void on_acquired(void *user, enum lockd_status status, const struct lockd_grant *grant) {
	(void)user;
	(void)grant;
	outcome = (int)status;
}

static void rest_ms(long ms) {
	struct timespec time = {.tv_sec = ms / 1000, .tv_nsec = ms % 1000 * 1000000};

	(void)nanosleep(&time, NULL);
}

static int release(void) {
	struct program a = begin("a", TTL_MS), b = begin("b", LONG_TTL_MS);
	struct lockd_grant grant;

	need("a acquires", lockd_acquire(a.session, "x", NULL, LOCKD_TRY, PATIENCE_MS, &grant), LOCKD_OK);
	node("kill");
	need("a releases", lockd_release_async(a.session, "x", grant.token, on_acquired, NULL, NULL), LOCKD_OK);
	while (outcome < 0)
		rest_ms(5);
	need("the lease of a", (enum lockd_status)outcome, LOCKD_SESSION_EXPIRED);
	node("start");
	need("b acquires", lockd_acquire(b.session, "x", NULL, LOCKD_FOREVER, PATIENCE_MS, &grant), LOCKD_OK);
	need("a closes", lockd_session_close(a.session, PATIENCE_MS), LOCKD_SESSION_EXPIRED);
	need("b closes", lockd_session_close(b.session, PATIENCE_MS), LOCKD_OK);
	lockd_close(a.client);
	lockd_close(b.client);
	return 0;
}

int main(int argc, char *argv[]) {
	int restart = argc == 2 && strcmp(argv[1], "restart") == 0;
	struct lockd_grant grant;
	struct program a, b;

	setvbuf(stdout, NULL, _IOLBF, 0);
	if (argc == 2 && strcmp(argv[1], "release") == 0)
		return release();
	a = begin("a", LONG_TTL_MS);
	b = begin("b", TTL_MS);
	need("a acquires", lockd_acquire(a.session, "x", NULL, LOCKD_TRY, PATIENCE_MS, &grant), LOCKD_OK);
	need("b acquires", lockd_acquire_async(b.session, "x", NULL, LOCKD_FOREVER, on_acquired, NULL, NULL), LOCKD_OK);
	while (count_waiters(a.client) == 0)
		rest_ms(5);

	node(restart ? "kill" : "stop");
	while (outcome < 0)
		rest_ms(5);
	need("b waits", (enum lockd_status)outcome, LOCKD_SESSION_EXPIRED);
	need("b closes", lockd_session_close(b.session, LOCKD_FOREVER), LOCKD_SESSION_EXPIRED);
	if (!restart) {
		/* The process of B ends, and its TTL by the clock of the node, too. */
		lockd_close(b.client);
		rest_ms(TTL_MS);
	}
	node(restart ? "start" : "continue");

	/* The node that has begun anew gives B another TTL, unless it is told. */
	while (restart && count_waiters(a.client) > 0)
		rest_ms(5);
	need("a releases", lockd_release(a.session, "x", grant.token, PATIENCE_MS), LOCKD_OK);
	need("a tries again", lockd_acquire(a.session, "x", NULL, LOCKD_TRY, PATIENCE_MS, &grant), LOCKD_OK);
	need("a closes", lockd_session_close(a.session, PATIENCE_MS), LOCKD_OK);
	lockd_close(a.client);
	if (restart)
		lockd_close(b.client);
	return 0;
}

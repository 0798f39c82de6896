/* SPDX-License-Identifier: Apache-2.0 */
/* Checks that a request which the client abandoned while the node was unreachable does not block other clients. Uses
 * only the public API.
 *
 *   abandoned_requests pause|restart|release
 *
 * pause, restart: A holds a lock, and B waits for it in a session with the shortest TTL. The node is paused or down
 * until that TTL expires by B's clock. B gets LOCKD_SESSION_EXPIRED and closes its session. When the node is back and A
 * releases the lock, the lock must be free.
 *
 * release: A releases the lock while the node is down, and the node stays down until A's lease expires. When the node
 * is back, B must get the lock.
 *
 * Each line on standard output tells the script what to do with the node. The script confirms with an empty line on
 * standard input. */
#include <lockd/lockd.h>

#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

enum { TTL_MS = 3000, LONG_TTL_MS = 600000, PATIENCE_MS = 60000 };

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
		/* Simulate the exit of B's process, and let its TTL expire by the node's clock too. */
		lockd_close(b.client);
		rest_ms(TTL_MS);
	}
	node(restart ? "start" : "continue");

	/* The restarted node gives B's session a new TTL, unless B's client reports that the session is closed. */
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

/* SPDX-License-Identifier: Apache-2.0 */
/* Checks every lock mode against a real cluster, using only the public API: which requests are compatible and which
 * must wait, session handover, admin operations and events. Exits with status 1 at the first failed check. */
#include <lockd/admin.h>
#include <lockd/lockd.h>

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

enum { TIMEOUT_MS = 60000, TTL_MS = 600000, RECALL_WAIT_MS = 300 };

static struct lockd_client *client;
static struct lockd_session *a, *b;

#define EXPECT(call, wanted) expect(call, wanted, #call, __LINE__)
#define CHECK(condition) expect((condition) ? LOCKD_OK : LOCKD_INVALID, LOCKD_OK, #condition, __LINE__)

static void expect(enum lockd_status got, enum lockd_status wanted, const char *what, int line) {
	if (got == wanted)
		return;
	fprintf(stderr, "lock_modes.c:%d: %s: %s, should be %s\n", line, what, lockd_status_name(got),
		lockd_status_name(wanted));
	exit(1);
}

static struct lockd_with with(const char *const *names, size_t n, int wait_ms) {
	return (struct lockd_with){.size = sizeof(struct lockd_with), .names = names, .n_names = n, .wait_ms = wait_ms};
}

static int64_t now_ms(void) {
	struct timespec now;

	clock_gettime(CLOCK_MONOTONIC, &now);
	return (int64_t)now.tv_sec * 1000 + now.tv_nsec / 1000000;
}

static void shared_and_counted(void) {
	const char *name = "holds/shared";
	struct lockd_with alone = with(&name, 1, LOCKD_TRY), shared = alone, permits = alone;
	struct lockd_hold *first, *second, *third;

	shared.flags = LOCKD_SHARED;
	EXPECT(lockd_acquire_with(a, &alone, TIMEOUT_MS, &first), LOCKD_OK);
	EXPECT(lockd_acquire_with(b, &shared, TIMEOUT_MS, &second), LOCKD_HELD);
	EXPECT(lockd_hold_share(first, TIMEOUT_MS), LOCKD_OK);
	EXPECT(lockd_acquire_with(b, &shared, TIMEOUT_MS, &second), LOCKD_OK);
	CHECK(lockd_hold_token(first, NULL) == lockd_hold_token(second, name));
	EXPECT(lockd_acquire_with(b, &alone, TIMEOUT_MS, &third), LOCKD_HELD);
	EXPECT(lockd_hold_release(first, 0, TIMEOUT_MS), LOCKD_OK);
	EXPECT(lockd_hold_release(second, 0, TIMEOUT_MS), LOCKD_OK);

	permits.permits = 2;
	permits.of = 3;
	EXPECT(lockd_acquire_with(a, &permits, TIMEOUT_MS, &first), LOCKD_OK);
	EXPECT(lockd_acquire_with(b, &permits, TIMEOUT_MS, &second), LOCKD_HELD);
	permits.permits = 1;
	EXPECT(lockd_acquire_with(b, &permits, TIMEOUT_MS, &second), LOCKD_OK);
	EXPECT(lockd_hold_release(first, 0, TIMEOUT_MS), LOCKD_OK);
	EXPECT(lockd_hold_release(second, 0, TIMEOUT_MS), LOCKD_OK);
}

static void several(void) {
	const char *names[] = {"holds/c", "holds/a", "holds/b"};
	struct lockd_with all = with(names, 3, 300), one = with(names + 1, 1, LOCKD_TRY);
	struct lockd_hold *first, *second;

	EXPECT(lockd_acquire_with(a, &all, TIMEOUT_MS, &first), LOCKD_OK);
	CHECK(strcmp(lockd_hold_name(first, 0), "holds/a") == 0 && lockd_hold_token(first, "holds/c") > 0);
	EXPECT(lockd_acquire_with(b, &all, TIMEOUT_MS, &second), LOCKD_WAIT_EXPIRED);
	EXPECT(lockd_hold_release(first, 0, TIMEOUT_MS), LOCKD_OK);
	EXPECT(lockd_acquire_with(b, &one, TIMEOUT_MS, &second), LOCKD_OK);
	EXPECT(lockd_hold_release(second, 0, TIMEOUT_MS), LOCKD_OK);
}

static void circles(void) {
	const char *names[] = {"holds/left", "holds/right"};
	struct lockd_with left = with(names, 1, LOCKD_TRY), right = with(names + 1, 1, LOCKD_TRY);
	struct lockd_hold *first, *second, *third;
	struct lockd_grant grant;

	EXPECT(lockd_acquire_with(a, &left, TIMEOUT_MS, &first), LOCKD_OK);
	EXPECT(lockd_acquire_with(b, &right, TIMEOUT_MS, &second), LOCKD_OK);
	EXPECT(lockd_acquire(a, names[1], NULL, LOCKD_FOREVER, 300, &grant), LOCKD_DEADLINE);
	right.wait_ms = left.wait_ms = LOCKD_FOREVER;
	right.flags = left.flags = LOCKD_UNLESS_DEADLOCK;
	EXPECT(lockd_acquire_with(b, &right, TIMEOUT_MS, &third), LOCKD_DEADLOCK);
	EXPECT(lockd_hold_release(first, 0, TIMEOUT_MS), LOCKD_OK);
	EXPECT(lockd_hold_release(second, 0, TIMEOUT_MS), LOCKD_OK);
	EXPECT(lockd_resolve(a, grant.sequence, TIMEOUT_MS, NULL), LOCKD_CANCELLED);
}

static void rests(void) {
	const char *name = "holds/job";
	struct lockd_with job = with(&name, 1, LOCKD_FOREVER);
	struct lockd_order wake = {.size = sizeof wake, .kind = LOCKD_ORDER_WAKE, .name = name};
	struct lockd_hold *hold;
	int64_t begun;

	job.flags = LOCKD_UNLESS_COOLDOWN;
	EXPECT(lockd_acquire_with(a, &job, TIMEOUT_MS, &hold), LOCKD_OK);
	begun = now_ms();
	EXPECT(lockd_hold_release(hold, 700, TIMEOUT_MS), LOCKD_OK);
	job.flags = 0;
	EXPECT(lockd_acquire_with(b, &job, TIMEOUT_MS, &hold), LOCKD_OK);
	CHECK(now_ms() - begun >= 700);
	EXPECT(lockd_hold_release(hold, 31 * 86400000U, TIMEOUT_MS), LOCKD_MISUSE); /* the hold stays usable */
	EXPECT(lockd_hold_release_async(hold, 31 * 86400000U), LOCKD_MISUSE);
	EXPECT(lockd_hold_release(hold, 3600000, TIMEOUT_MS), LOCKD_OK);
	job.flags = LOCKD_UNLESS_COOLDOWN;
	EXPECT(lockd_acquire_with(b, &job, TIMEOUT_MS, &hold), LOCKD_RESTING);
	EXPECT(lockd_give_order(client, &wake, TIMEOUT_MS), LOCKD_OK);
	EXPECT(lockd_acquire_with(a, &job, TIMEOUT_MS, &hold), LOCKD_OK);
	EXPECT(lockd_hold_release(hold, 0, TIMEOUT_MS), LOCKD_OK);
	/* An order whose reply is lost with the leader counts as done before. */
	if (lockd_give_order(client, &wake, TIMEOUT_MS) != LOCKD_NOT_FOUND)
		EXPECT(lockd_give_order(client, &wake, TIMEOUT_MS), LOCKD_NOT_FOUND);
}

/* The fencing tokens of a cached lock increase, even if another session acquires it between uses. */
static void kept(void) {
	const char *name = "holds/kept";
	struct lockd_with keep = with(&name, 1, LOCKD_FOREVER);
	struct lockd_grant grant;
	struct lockd_hold *hold;
	enum lockd_status status;
	uint64_t last = 0;
	int64_t begun;

	keep.flags = LOCKD_CACHE;
	for (int i = 0; i < 20000; i++) {
		EXPECT(lockd_acquire_with(a, &keep, TIMEOUT_MS, &hold), LOCKD_OK);
		CHECK(lockd_hold_token(hold, NULL) > last);
		last = lockd_hold_token(hold, NULL);
		EXPECT(lockd_hold_release(hold, 0, TIMEOUT_MS), LOCKD_OK);
		if (i % 5000 != 0)
			continue;
		/* A try-lock may be refused only after it has waited for the recall. */
		begun = now_ms();
		status = lockd_acquire(b, name, NULL, LOCKD_TRY, TIMEOUT_MS, &grant);
		if (status == LOCKD_HELD && now_ms() - begun >= RECALL_WAIT_MS)
			status = lockd_acquire(b, name, NULL, LOCKD_FOREVER, TIMEOUT_MS, &grant);
		EXPECT(status, LOCKD_OK);
		CHECK(grant.token > last);
		last = grant.token;
		EXPECT(lockd_release(b, name, grant.token, TIMEOUT_MS), LOCKD_OK);
	}
}

static void taken(void) {
	const char *name = "holds/taken";
	struct lockd_with alone = with(&name, 1, LOCKD_TRY);
	struct lockd_order order = {.size = sizeof order, .kind = LOCKD_ORDER_RECALL, .name = name};
	struct lockd_hold *hold, *next;
	struct lockd_views *views;

	EXPECT(lockd_acquire_with(a, &alone, TIMEOUT_MS, &hold), LOCKD_OK);
	EXPECT(lockd_look(client, name, NULL, TIMEOUT_MS, &views), LOCKD_OK);
	CHECK(views->n == 1 && strcmp(views->views[0]->holders[0]->session, lockd_session_id(a)) == 0);
	order.token = views->views[0]->token;
	lockd_views_free(views);
	EXPECT(lockd_give_order(client, &order, TIMEOUT_MS), LOCKD_OK);
	for (int64_t end = now_ms() + TIMEOUT_MS; lockd_hold_recall(hold) != LOCKD_WANTED; usleep(1000))
		CHECK(now_ms() < end);
	order.kind = LOCKD_ORDER_REVOKE_NOW;
	EXPECT(lockd_give_order(client, &order, TIMEOUT_MS), LOCKD_OK);
	EXPECT(lockd_acquire_with(b, &alone, TIMEOUT_MS, &next), LOCKD_OK);
	EXPECT(lockd_hold_release(hold, 0, TIMEOUT_MS), LOCKD_NOT_HOLDER);
	EXPECT(lockd_hold_release(next, 0, TIMEOUT_MS), LOCKD_OK);
}

static void handed_on(void) {
	static const char secret[] = "a secret of 16 bytes or more";
	const char *name = "holds/service";
	struct lockd_with alone = with(&name, 1, LOCKD_TRY);
	struct lockd_session *old, *new;
	struct lockd_hold *hold;
	uint64_t token;
	char id[64];

	EXPECT(lockd_session_open(client, NULL, TIMEOUT_MS, &old), LOCKD_OK);
	(void)snprintf(id, sizeof id, "%s", lockd_session_id(old));
	EXPECT(lockd_acquire_with(old, &alone, TIMEOUT_MS, &hold), LOCKD_OK);
	token = lockd_hold_token(hold, NULL);
	EXPECT(lockd_session_entrust(old, secret, 60000, TIMEOUT_MS), LOCKD_OK);
	EXPECT(lockd_session_inherit(client, NULL, id, secret, 500, &new), LOCKD_DEADLINE);
	EXPECT(lockd_session_detach(old, TIMEOUT_MS), LOCKD_OK);
	EXPECT(lockd_acquire_with(b, &alone, TIMEOUT_MS, &hold), LOCKD_HELD);
	EXPECT(lockd_session_inherit(client, NULL, id, "another secret, a wrong one", TIMEOUT_MS, &new),
	       LOCKD_NOT_HOLDER);
	EXPECT(lockd_session_inherit(client, NULL, id, secret, TIMEOUT_MS, &new), LOCKD_OK);
	hold = lockd_session_next_hold(new, NULL);
	CHECK(hold && strcmp(lockd_hold_name(hold, 0), name) == 0 && lockd_hold_token(hold, NULL) == token);
	EXPECT(lockd_session_close(new, TIMEOUT_MS), LOCKD_OK);
}

/* The successor's token is not smaller than any that the resource may have seen. */
static void handed_on_kept(void) {
	static const char secret[] = "a secret of 16 bytes or more";
	const char *name = "holds/kept service";
	struct lockd_with keep = with(&name, 1, LOCKD_FOREVER);
	struct lockd_session *old, *new;
	struct lockd_hold *hold;
	uint64_t token;
	char id[64];

	keep.flags = LOCKD_CACHE;
	EXPECT(lockd_session_open(client, NULL, TIMEOUT_MS, &old), LOCKD_OK);
	(void)snprintf(id, sizeof id, "%s", lockd_session_id(old));
	for (int i = 0; i < 10; i++) {
		EXPECT(lockd_acquire_with(old, &keep, TIMEOUT_MS, &hold), LOCKD_OK);
		token = lockd_hold_token(hold, NULL);
		if (i < 9)
			EXPECT(lockd_hold_release(hold, 0, TIMEOUT_MS), LOCKD_OK);
	}
	EXPECT(lockd_session_entrust(old, secret, 60000, TIMEOUT_MS), LOCKD_OK);
	EXPECT(lockd_session_detach(old, TIMEOUT_MS), LOCKD_OK);
	EXPECT(lockd_session_inherit(client, NULL, id, secret, TIMEOUT_MS, &new), LOCKD_OK);
	hold = lockd_session_next_hold(new, NULL);
	/* With a lower token, a resource would reject the successor and accept the old holder's late writes. */
	CHECK(hold && lockd_hold_token(hold, name) >= token);
	EXPECT(lockd_session_close(new, TIMEOUT_MS), LOCKD_OK);
}

struct heard {
	int kinds[LOCKD_NEWS_WOKEN + 1];
};

static void hear(void *user, const struct lockd_news *news) {
	struct heard *heard = user;

	if (news->kind >= 0 && news->kind <= LOCKD_NEWS_WOKEN)
		__atomic_fetch_add(&heard->kinds[news->kind], 1, __ATOMIC_RELAXED);
}

static int has_heard(const struct heard *heard, int kind) {
	return __atomic_load_n(&heard->kinds[kind], __ATOMIC_RELAXED) > 0;
}

int main(void) {
	const struct lockd_session_options options = {.ttl_ms = TTL_MS};
	struct lockd_history *history;
	struct lockd_watcher *watcher;
	struct heard heard = {0};

	EXPECT(lockd_open(NULL, &client), LOCKD_OK);
	EXPECT(lockd_session_open(client, &options, TIMEOUT_MS, &a), LOCKD_OK);
	EXPECT(lockd_session_open(client, &options, TIMEOUT_MS, &b), LOCKD_OK);
	EXPECT(lockd_watch(client, "holds/", NULL, hear, &heard, &watcher), LOCKD_OK);

	shared_and_counted();
	several();
	circles();
	rests();
	kept();
	taken();
	handed_on();
	handed_on_kept();

	EXPECT(lockd_get_history(client, "holds/taken", 0, TIMEOUT_MS, &history), LOCKD_OK);
	CHECK(history->n >= 4 && history->news[0]->kind == LOCKD_NEWS_RELEASED);
	lockd_history_free(history);
	for (int64_t end = now_ms() + TIMEOUT_MS;
	     !has_heard(&heard, LOCKD_NEWS_BROKEN) && !has_heard(&heard, LOCKD_NEWS_GAP); usleep(1000))
		CHECK(now_ms() < end);
	lockd_watch_stop(watcher);
	CHECK(heard.kinds[LOCKD_NEWS_GAP] > 0 || heard.kinds[LOCKD_NEWS_BROKEN] == 1);
	EXPECT(lockd_session_close(a, TIMEOUT_MS), LOCKD_OK);
	EXPECT(lockd_session_close(b, TIMEOUT_MS), LOCKD_OK);
	lockd_close(client);
	return 0;
}

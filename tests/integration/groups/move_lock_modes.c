/* SPDX-License-Identifier: Apache-2.0 */
/* move_lock_modes: checks every lock mode, observers and watches while the lock's slot moves. The cluster must have
 * several groups. */
#include "tests/integration/harness/expect.h"

#include <lockd/groups.h>

#include <stdatomic.h>
#include <stdbool.h>

/* An hour outlasts the test, so no lock becomes free through expiry. */
enum { HOUR_MS = 3600 * 1000, PENDING = -1 };

/* Moves are requested through a separate client, so that `client` learns of them as any other client would. */
static struct lockd_client *client, *mover;
static struct lockd_session *a, *b;

static bool lies_in(uint32_t slot, uint32_t group) {
	struct lockd_layout *layout;
	bool there;

	OK(lockd_get_layout(mover, PATIENCE_MS, &layout));
	CHECK(!layout->slots[slot]->hindrance);
	there = layout->slots[slot]->group == group;
	lockd_layout_free(layout);
	return there;
}

/* Moves the lock's slot to the next group, and waits until it is there. */
static void move(const char *name) {
	uint32_t slot = lockd_slot_of(name), group;
	struct lockd_layout *layout;

	OK(lockd_get_layout(mover, PATIENCE_MS, &layout));
	group = layout->slots[slot]->group % layout->groups + 1;
	lockd_layout_free(layout);
	OK(lockd_move(mover, &slot, 1, group, PATIENCE_MS));
	AWAIT(lies_in(slot, group));
}

/* Returns the number of holders and waiters. */
static uint64_t count(const char *name) {
	struct lockd_views *views;
	enum lockd_status status = lockd_look(mover, name, NULL, PATIENCE_MS, &views);
	uint64_t n;

	if (status == LOCKD_NOT_FOUND)
		return 0;
	OK(status);
	n = views->views[0]->grants + views->views[0]->waiting;
	lockd_views_free(views);
	return n;
}

static struct lockd_session *open_session(void) {
	struct lockd_session *session;

	OK(lockd_session_open(client, &(struct lockd_session_options){.ttl_ms = HOUR_MS}, PATIENCE_MS, &session));
	return session;
}

static enum lockd_status take(struct lockd_session *session, const char *name, unsigned flags, int wait_ms,
			      struct lockd_hold **ret) {
	const struct lockd_with with = {
		.size = sizeof with, .names = &name, .n_names = 1, .flags = flags, .wait_ms = wait_ms};

	return lockd_acquire_with(session, &with, PATIENCE_MS, ret);
}

struct wish {
	atomic_int status;
	struct lockd_hold *hold;
	uint64_t sequence;
};

static void on_hold(void *user, enum lockd_status status, struct lockd_hold *hold) {
	struct wish *wish = user;

	wish->hold = hold;
	wish->status = (int)status;
}

static void ask(struct lockd_session *session, const char *const *names, size_t n, struct wish *wish) {
	const struct lockd_with with = {.size = sizeof with, .names = names, .n_names = n, .wait_ms = LOCKD_FOREVER};

	wish->status = PENDING;
	OK(lockd_acquire_with_async(session, &with, on_hold, wish, &wish->sequence));
}

static void shared(void) {
	const char *name = "guests/shared";
	struct lockd_hold *first, *second, *third;

	OK(take(a, name, LOCKD_SHARED, LOCKD_TRY, &first));
	move(name);
	OK(take(b, name, LOCKD_SHARED, LOCKD_TRY, &second));
	CHECK(lockd_hold_token(first, NULL) == lockd_hold_token(second, NULL));
	move(name);
	CHECK(count(name) == 2);
	OK(lockd_hold_release(first, 0, PATIENCE_MS));
	EXPECT(take(a, name, 0, LOCKD_TRY, &third), LOCKD_HELD);
	OK(lockd_hold_release(second, 0, PATIENCE_MS));
	CHECK(count(name) == 0);
}

static void kept(void) {
	const char *name = "guests/kept";
	struct lockd_hold *hold;
	uint64_t token;

	OK(take(a, name, LOCKD_CACHE, LOCKD_TRY, &hold));
	token = lockd_hold_token(hold, NULL);
	OK(lockd_hold_release(hold, 0, PATIENCE_MS));
	move(name);
	CHECK(count(name) == 1);
	OK(take(a, name, LOCKD_CACHE, LOCKD_TRY, &hold));
	CHECK(lockd_hold_token(hold, NULL) == ++token);
	OK(lockd_hold_release(hold, 0, PATIENCE_MS));
	move(name);
	OK(take(b, name, 0, LOCKD_FOREVER, &hold));
	CHECK(lockd_hold_token(hold, NULL) > token);
	OK(lockd_hold_release(hold, 0, PATIENCE_MS));
}

static void resting(void) {
	struct lockd_hold *hold;

	OK(take(a, "guests/{rest}long", 0, LOCKD_TRY, &hold));
	OK(lockd_hold_release(hold, HOUR_MS, PATIENCE_MS));
	OK(take(a, "guests/{rest}short", 0, LOCKD_TRY, &hold));
	OK(lockd_hold_release(hold, 300, PATIENCE_MS));
	move("{rest}");
	EXPECT(take(b, "guests/{rest}long", LOCKD_UNLESS_COOLDOWN, LOCKD_FOREVER, &hold), LOCKD_RESTING);
	OK(take(b, "guests/{rest}short", 0, LOCKD_FOREVER, &hold));
	OK(lockd_hold_release(hold, 0, PATIENCE_MS));
}

/* Moves the slots of a multi-lock request: one already acquired, one in which it waits, and one not yet requested. */
static void several_names(void) {
	const char *const names[] = {"guests/{x}1", "guests/{y}1", "guests/{y}2", "guests/{z}1"};
	struct lockd_hold *hold;
	struct wish wish;

	OK(take(a, names[2], 0, LOCKD_TRY, &hold));
	ask(b, names, 4, &wish);
	AWAIT(count(names[2]) == 2);
	for (size_t i = 0; i < 4; i++)
		move(names[i]);
	CHECK(wish.status == PENDING);
	OK(lockd_hold_release(hold, 0, PATIENCE_MS));
	AWAIT(wish.status != PENDING);
	OK(wish.status);
	for (size_t i = 0; i < 4; i++) {
		move(names[i]);
		CHECK(count(names[i]) == 1);
	}
	OK(lockd_hold_release(wish.hold, 0, PATIENCE_MS));
	for (size_t i = 0; i < 4; i++)
		CHECK(count(names[i]) == 0);
}

static void cancelled(void) {
	const char *name = "guests/cancelled";
	struct lockd_hold *hold;
	struct wish wish;

	OK(take(a, name, 0, LOCKD_TRY, &hold));
	ask(b, &name, 1, &wish);
	AWAIT(count(name) == 2);
	move(name);
	OK(lockd_cancel(b, wish.sequence));
	AWAIT(wish.status != PENDING);
	EXPECT(wish.status, LOCKD_CANCELLED);
	CHECK(count(name) == 1);
	OK(lockd_hold_release(hold, 0, PATIENCE_MS));
}

static void on_event(void *user, const struct lockd_event *event) {
	if (event->kind == LOCKD_EVENT_LEADER)
		CHECK(atomic_exchange((_Atomic uint64_t *)user, event->token) <= event->token);
}

static void on_news(void *user, const struct lockd_news *news) {
	CHECK(news->kind != LOCKD_NEWS_LOST);
	if (news->kind == LOCKD_NEWS_GRANTED && news->token > *(_Atomic uint64_t *)user)
		atomic_store((_Atomic uint64_t *)user, news->token);
}

static uint64_t take_anew(const char *name, struct lockd_hold **hold) {
	OK(lockd_hold_release(*hold, 0, PATIENCE_MS));
	OK(take(a, name, 0, LOCKD_TRY, hold));
	return lockd_hold_token(*hold, NULL);
}

static void looked_at(void) {
	const char *name = "guests/seen";
	_Atomic uint64_t observed = 0, watched = 0;
	struct lockd_observation *observation;
	struct lockd_watcher *watcher;
	struct lockd_hold *hold;

	OK(lockd_observe(client, name, 0, on_event, &observed, &observation));
	OK(lockd_watch(client, name, NULL, on_news, &watched, &watcher));
	OK(take(a, name, 0, LOCKD_TRY, &hold));
	for (int i = 0; i < 6; i++) {
		uint64_t token = take_anew(name, &hold);

		AWAIT(atomic_load(&observed) == token);
		/* A watch starts at a different time in each group, so it may miss events until the lock has been in
		 * every group once. */
		AWAIT(watched >= token || (i < 3 && !take_anew(name, &hold)));
		move(name);
	}
	lockd_watch_stop(watcher);
	lockd_observe_stop(observation);
	OK(lockd_hold_release(hold, 0, PATIENCE_MS));
}

static void closed(void) {
	const char *name = "guests/closed";

	for (int moves = 1; moves <= 3; moves++) {
		struct lockd_session *session = open_session();
		struct lockd_grant grant;

		OK(lockd_acquire(session, name, NULL, LOCKD_TRY, PATIENCE_MS, &grant));
		for (int i = 0; i < moves; i++)
			move(name);
		OK(lockd_session_close(session, PATIENCE_MS));
		CHECK(count(name) == 0);
	}
}

/* Moves the lock at one of the four stages of a session handover. */
static void inherited(int moment) {
	const char *name = "guests/estate", *secret = "sixteen bytes or more";
	struct lockd_session *session = open_session();
	struct lockd_hold *hold;
	uint64_t token;
	char id[64];

	(void)snprintf(id, sizeof id, "%s", lockd_session_id(session));
	OK(take(session, name, 0, LOCKD_TRY, &hold));
	token = lockd_hold_token(hold, NULL);
	if (moment == 0)
		move(name);
	OK(lockd_session_entrust(session, secret, HOUR_MS, PATIENCE_MS));
	if (moment == 1)
		move(name);
	OK(lockd_session_detach(session, PATIENCE_MS));
	if (moment == 2)
		move(name);
	CHECK(count(name) == 1);
	OK(lockd_session_inherit(client, NULL, id, secret, PATIENCE_MS, &session));
	if (moment == 3)
		move(name);
	hold = lockd_session_next_hold(session, NULL);
	CHECK(hold);
	CHECK(lockd_hold_token(hold, name) >= token);
	OK(lockd_hold_release(hold, 0, PATIENCE_MS));
	CHECK(count(name) == 0);
	OK(lockd_session_close(session, PATIENCE_MS));
}

int main(void) {
	OK(lockd_open(NULL, &client));
	OK(lockd_open(NULL, &mover));
	a = open_session();
	b = open_session();
	shared();
	kept();
	resting();
	several_names();
	cancelled();
	looked_at();
	closed();
	for (int moment = 0; moment < 4; moment++)
		inherited(moment);
	OK(lockd_session_close(a, PATIENCE_MS));
	OK(lockd_session_close(b, PATIENCE_MS));
	lockd_close(client);
	lockd_close(mover);
	return 0;
}

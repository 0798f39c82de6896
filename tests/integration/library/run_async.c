/* SPDX-License-Identifier: Apache-2.0 */
/* Tests lockd_run_async() and lockd_lead_async() with the real driver, against a node with several Raft groups. The
 * rules that depend on time are in tests/unit/client/session/test_run_async.c. */
#include "tests/integration/library/lock_probe.h"

#include <lockd/admin.h>
#include <poll.h>
#include <pthread.h>
#include <stdatomic.h>

enum { CONTENDERS = 300, RACES = 200, PERIOD_MS = 3600000 };

#define OPTIONS(...)                                                                                                   \
	(&(const struct lockd_run_options){                                                                            \
		.size = sizeof(struct lockd_run_options), .ttl_ms = LONG_TTL_MS, __VA_ARGS__})

/* What the callback has reported about one call. */
struct report {
	struct lockd_call *call; /* guarded by `mutex`; NULL once the call has ended */
	atomic_int grants, signal, status;
	atomic_bool holds, has_ended;
	_Atomic uint64_t token;
};

static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;
static struct lockd_client *client, *observer;

static void record(void *user, const struct lockd_run_event *event) {
	struct report *report = user;

	CHECK(!report->has_ended);
	if (event->kind == LOCKD_RUN_GRANTED) {
		report->token = lockd_hold_token(event->hold, NULL);
		report->signal = LOCKD_SIGNAL_NONE;
		report->holds = true;
		report->grants++;
	} else if (event->kind == LOCKD_RUN_STOP) {
		report->signal = (int)event->signal;
	} else {
		CHECK(event->kind == LOCKD_RUN_ENDED);
		pthread_mutex_lock(&mutex);
		report->call = NULL;
		pthread_mutex_unlock(&mutex);
		report->status = (int)event->status;
		report->has_ended = true;
	}
}

static void lead(struct report *report, const char *name, const struct lockd_run_options *options) {
	OK(lockd_lead_async(client, name, options, record, report, &report->call));
}

static void end(struct report *report, enum lockd_end how) {
	pthread_mutex_lock(&mutex);
	if (how != LOCKD_END_CANCEL)
		report->holds = false;
	if (report->call)
		OK(lockd_run_end(report->call, how, 0));
	pthread_mutex_unlock(&mutex);
}

static void expect_end(struct report *report, enum lockd_status status) {
	AWAIT(report->has_ended);
	EXPECT(report->status, status);
}

static void give_order(enum lockd_order_kind kind, const char *name, uint64_t token) {
	const struct lockd_order order = {.size = sizeof order, .kind = kind, .name = name, .token = token};

	OK(lockd_give_order(observer, &order, PATIENCE_MS));
}

static void test_a_leader_returns_after_a_recall_and_a_revocation(void) {
	struct report leader = {0};
	uint64_t token;

	lead(&leader, "leader", OPTIONS());
	AWAIT(leader.grants == 1);
	token = leader.token;
	give_order(LOCKD_ORDER_RECALL, "leader", token);
	AWAIT(leader.signal == LOCKD_SIGNAL_RECALLED);
	give_order(LOCKD_ORDER_REVOKE_NOW, "leader", token);
	AWAIT(leader.signal == LOCKD_SIGNAL_REVOKED);
	end(&leader, LOCKD_END_AGAIN);
	AWAIT(leader.grants == 2);
	CHECK(leader.token > token);
	end(&leader, LOCKD_END_DONE);
	expect_end(&leader, LOCKD_OK);
	CHECK(count_waiters(observer, "leader") == -1);
}

static void test_a_canceller_reaches_a_holder_and_a_waiter(void) {
	struct lockd_canceller canceller = {0};
	struct report holder = {0}, waiter = {0};

	lead(&holder, "cancelled", OPTIONS(.canceller = &canceller));
	AWAIT(holder.holds);
	lead(&waiter, "cancelled", OPTIONS(.canceller = &canceller));
	AWAIT(count_waiters(observer, "cancelled") == 1);
	lockd_run_cancel(&canceller);
	expect_end(&waiter, LOCKD_CANCELLED);
	AWAIT(holder.signal == LOCKD_SIGNAL_CANCELLED);
	CHECK(count_waiters(observer, "cancelled") == 0);
	end(&holder, LOCKD_END_AGAIN);
	expect_end(&holder, LOCKD_CANCELLED);
}

static void test_a_cancellation_never_releases_a_reported_grant(void) {
	for (int i = 0; i < RACES; i++) {
		struct report racer = {0};

		OK(lockd_run_async(client, "race", LOCKD_FOREVER, OPTIONS(), record, &racer, &racer.call));
		(void)usleep((useconds_t)i * 10);
		end(&racer, LOCKD_END_CANCEL);
		while (!racer.has_ended && !racer.holds)
			(void)usleep(100);
		if (racer.holds) {
			CHECK(count_waiters(observer, "race") == 0);
			end(&racer, LOCKD_END_DONE);
		}
		while (!racer.has_ended)
			(void)usleep(100);
		EXPECT(racer.status, racer.grants ? LOCKD_OK : LOCKD_CANCELLED);
	}
}

static void test_the_cooldown_covers_several_groups(void) {
	const char *const more[] = {"job/b", "job/c", "job/d"};
	struct report job = {0}, next = {0};

	OK(lockd_run_async(
		client, "job/e", LOCKD_TRY,
		OPTIONS(.once_per_ms = PERIOD_MS, .timeout_ms = PATIENCE_MS, .more_names = more, .n_more_names = 3),
		record, &job, &job.call));
	AWAIT(job.holds);
	end(&job, LOCKD_END_DONE);
	expect_end(&job, LOCKD_OK);
	lead(&next, "job/c", OPTIONS(.flags = LOCKD_UNLESS_COOLDOWN));
	expect_end(&next, LOCKD_RESTING);
}

static void test_closing_the_client_ends_every_call(void) {
	struct report holder = {0}, waiter = {0}, done = {0}, opening = {0};

	lead(&holder, "kept", OPTIONS());
	lead(&done, "released", OPTIONS());
	AWAIT(holder.holds && done.holds);
	lead(&waiter, "kept", OPTIONS());
	AWAIT(count_waiters(observer, "kept") == 1);
	lead(&opening, "kept", OPTIONS());
	end(&done, LOCKD_END_DONE);
	lockd_close(client);
	CHECK(holder.has_ended && waiter.has_ended && done.has_ended && opening.has_ended);
	CHECK(holder.signal == LOCKD_SIGNAL_LOST);
	EXPECT(holder.status, LOCKD_CLOSED);
	EXPECT(waiter.status, LOCKD_CLOSED);
	EXPECT(opening.status, LOCKD_CLOSED);
	AWAIT(count_waiters(observer, "kept") == 0 && count_waiters(observer, "released") == -1);
}

static void take_turn(void *user, const struct lockd_run_event *event) {
	static uint64_t last_token;
	int *n_ended = user;

	if (event->kind == LOCKD_RUN_GRANTED) {
		CHECK(lockd_hold_token(event->hold, NULL) > last_token);
		last_token = lockd_hold_token(event->hold, NULL);
		OK(lockd_run_end(event->call, LOCKD_END_DONE, 0));
	} else {
		CHECK(event->kind == LOCKD_RUN_ENDED);
		OK(event->status);
		++*n_ended;
	}
}

static void test_one_descriptor_serves_many_calls(void) {
	struct pollfd ready = {.events = POLLIN};
	struct report unfinished = {0};
	int n_ended = 0;

	OK(lockd_open(NULL, &client));
	OK(lockd_poll_fd(client, &ready.fd));
	for (int i = 0; i < CONTENDERS; i++)
		OK(lockd_run_async(client, "turns", LOCKD_FOREVER, OPTIONS(), take_turn, &n_ended, NULL));
	lead(&unfinished, "kept", OPTIONS());
	while (n_ended < CONTENDERS) {
		CHECK(poll(&ready, 1, PATIENCE_MS) == 1);
		OK(lockd_dispatch(client));
	}
	lockd_close(client);
	CHECK(unfinished.has_ended);
}

int main(void) {
	OK(lockd_open(NULL, &observer));
	OK(lockd_open(NULL, &client));
	test_a_leader_returns_after_a_recall_and_a_revocation();
	test_a_canceller_reaches_a_holder_and_a_waiter();
	test_a_cancellation_never_releases_a_reported_grant();
	test_the_cooldown_covers_several_groups();
	test_closing_the_client_ends_every_call();
	test_one_descriptor_serves_many_calls();
	lockd_close(observer);
	return 0;
}

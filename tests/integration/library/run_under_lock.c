/* SPDX-License-Identifier: Apache-2.0 */
/* Tests lockd_run(), lockd_lead() and the signal of a hold against a real cluster. The conformance suite adds node
 * failures and outages. */
#include "tests/integration/library/lock_probe.h"

#include <fcntl.h>
#include <lockd/admin.h>
#include <poll.h>
#include <pthread.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <string.h>

static struct lockd_client *client;
static struct lockd_canceller canceller;
static struct lockd_run_options options;

static void order(enum lockd_order_kind kind, struct lockd_hold *hold, size_t i) {
	const char *name = lockd_hold_name(hold, i);
	const struct lockd_order order = {
		.size = sizeof order, .kind = kind, .name = name, .token = lockd_hold_token(hold, name)};

	OK(lockd_give_order(client, &order, PATIENCE_MS));
}

static bool is_readable(int fd, int timeout_ms) {
	return poll(&(struct pollfd){.fd = fd, .events = POLLIN}, 1, timeout_ms) == 1;
}

static int never_runs(void *user, struct lockd_hold *hold) {
	(void)user;
	CHECK(!hold);
	return 0;
}

static int return_user(void *user, struct lockd_hold *hold) {
	CHECK(lockd_hold_signal(hold) == LOCKD_SIGNAL_NONE);
	return *(int *)user;
}

/* ---- lockd_run() ------------------------------------------------------------------------------------------------ */

static void test_invalid_arguments(void) {
	char reason[256];

	EXPECT(lockd_run(client, "", LOCKD_TRY, NULL, never_runs, NULL), LOCKD_MISUSE);
	EXPECT(lockd_run(client, "a", -2, NULL, never_runs, NULL), LOCKD_MISUSE);
	EXPECT(lockd_lead(client, "a", NULL, NULL, NULL), LOCKD_MISUSE);
	EXPECT(lockd_lead(client, "a", &(struct lockd_run_options){0}, never_runs, NULL), LOCKD_MISUSE);
	options.margin_ms = LONG_TTL_MS / 2 + 1;
	EXPECT(lockd_lead(client, "a", &options, never_runs, NULL), LOCKD_MISUSE);
	options.margin_ms = 0;
	options.ttl_ms = 100;
	EXPECT(lockd_lead(client, "a", &options, never_runs, NULL), LOCKD_INVALID);
	lockd_last_error(client, reason, sizeof reason);
	CHECK(reason[0]);
}

static int use_hold(void *user, struct lockd_hold *hold) {
	struct lockd_views *views;

	(void)user;
	EXPECT(lockd_hold_release(hold, 0, PATIENCE_MS), LOCKD_MISUSE);
	EXPECT(lockd_hold_release_async(hold, 0), LOCKD_MISUSE);
	lockd_close(client); /* does nothing here */
	EXPECT(lockd_hold_set_value(hold, "other", "second", PATIENCE_MS), LOCKD_MISUSE);
	OK(lockd_hold_set_value(hold, NULL, "second", PATIENCE_MS));
	OK(lockd_look(client, "used", NULL, PATIENCE_MS, &views));
	CHECK(views->views[0]->token == lockd_hold_token(hold, NULL));
	CHECK(strcmp(views->views[0]->value, "second") == 0);
	CHECK(strcmp(views->views[0]->holders[0]->label, "label") == 0);
	CHECK(views->views[0]->holders[0]->ttl_ms == LONG_TTL_MS);
	lockd_views_free(views);
	return -7;
}

static size_t count_sessions(void) {
	struct lockd_session_list *sessions;
	size_t n;

	OK(lockd_sessions(client, NULL, PATIENCE_MS, &sessions));
	n = sessions->n;
	lockd_session_list_free(sessions);
	return n;
}

static void test_error_releases_the_lock(void) {
	options.label = "label";
	CHECK(lockd_run(client, "used", LOCKD_TRY, &options, use_hold, NULL) == -7);
	AWAIT(count_waiters(client, "used") == -1);
	AWAIT(count_sessions() == 0);
}

static void on_signal(int number) {
	(void)number;
	lockd_run_cancel(&canceller); /* NOLINT(bugprone-signal-handler): it is documented as async-signal-safe */
}

static void *lead_until_cancelled(void *own_client) {
	EXPECT(lockd_lead(own_client, "busy", &options, never_runs, NULL), LOCKD_CANCELLED);
	return NULL;
}

/* The waiters share a canceller. One of them has a polled client, whose callbacks never run. */
static void test_waits_end(void) {
	struct lockd_session *session = open_session(client);
	struct lockd_client *polled;
	pthread_t threads[3];
	int fd;

	(void)acquire(session, "busy", 0);
	EXPECT(lockd_run(client, "busy", LOCKD_TRY, &options, never_runs, NULL), LOCKD_HELD);
	EXPECT(lockd_run(client, "busy", 200, &options, never_runs, NULL), LOCKD_WAIT_EXPIRED);

	OK(lockd_open(NULL, &polled));
	OK(lockd_poll_fd(polled, &fd));
	for (int i = 0; i < 3; i++)
		CHECK(pthread_create(&threads[i], NULL, lead_until_cancelled, i ? client : polled) == 0);
	AWAIT(count_waiters(client, "busy") == 3);
	CHECK(signal(SIGUSR1, on_signal) != SIG_ERR);
	CHECK(pthread_kill(threads[0], SIGUSR1) == 0);
	for (int i = 0; i < 3; i++)
		CHECK(pthread_join(threads[i], NULL) == 0);
	AWAIT(count_waiters(client, "busy") == 0);
	EXPECT(lockd_run(client, "free", LOCKD_TRY, &options, never_runs, NULL), LOCKD_CANCELLED);
	lockd_close(polled);
	OK(lockd_session_close(session, PATIENCE_MS));
}

static bool has_error(const char *part) {
	char text[512];

	lockd_last_error(client, text, sizeof text);
	return strstr(text, part) != NULL;
}

static int drain(void *user, struct lockd_hold *hold) {
	uint64_t count;
	int fd;

	CHECK(lockd_hold_wait(hold, 10) == LOCKD_SIGNAL_NONE);
	order(LOCKD_ORDER_RECALL, hold, 0);
	CHECK(lockd_hold_wait(hold, PATIENCE_MS) == LOCKD_SIGNAL_RECALLED);
	CHECK(lockd_hold_wait_lost(hold, 10) == LOCKD_SIGNAL_NONE);
	CHECK(lockd_hold_remaining_ms(hold) > 0);
	OK(lockd_hold_fd(hold, &fd));
	CHECK(read(fd, &count, sizeof count) == sizeof count);
	CHECK(!is_readable(fd, 0));
	if (!*(bool *)user)
		return 0;

	lockd_run_cancel(&canceller);
	CHECK(is_readable(fd, PATIENCE_MS));
	CHECK(lockd_hold_signal(hold) == LOCKD_SIGNAL_CANCELLED);
	order(LOCKD_ORDER_REVOKE_NOW, hold, 0);
	CHECK(lockd_hold_wait_lost(hold, PATIENCE_MS) == LOCKD_SIGNAL_REVOKED);
	CHECK(lockd_hold_remaining_ms(hold) == 0);
	return 0;
}

static int stop_on_recall(void *user, struct lockd_hold *hold) {
	(void)drain(user, hold);
	return LOCKD_CANCELLED;
}

static void test_only_a_loss_is_an_error(void) {
	EXPECT(lockd_run(client, "stopped", LOCKD_FOREVER, &options, stop_on_recall, &(bool){false}), LOCKD_CANCELLED);
	CHECK(has_error("the lock was recalled; lost the lock stopped"));
	OK(lockd_run(client, "drained", LOCKD_FOREVER, &options, drain, &(bool){false}));
	EXPECT(lockd_run(client, "drained", LOCKD_FOREVER, &options, drain, &(bool){true}), LOCKD_NOT_HOLDER);
	CHECK(has_error("the cluster ended the grant early: the lock was revoked; lost the lock drained"));
}

/* No thread waits in the library, so only the I/O thread's timer can post the descriptor. */
static int outlive_lease(void *user, struct lockd_hold *hold) {
	uint64_t count;
	int fd;

	(void)user;
	OK(lockd_hold_fd(hold, &fd));
	order(LOCKD_ORDER_REVOKE, hold, 0);
	do {
		CHECK(is_readable(fd, PATIENCE_MS));
		CHECK(read(fd, &count, sizeof count) == sizeof count);
	} while (lockd_hold_signal(hold) != LOCKD_SIGNAL_LOST);
	CHECK(lockd_hold_remaining_ms(hold) > options.ttl_ms / 10);
	CHECK(lockd_hold_remaining_ms(hold) <= options.margin_ms);
	return 0;
}

static void test_signal_precedes_the_end_of_the_lease(void) {
	options.ttl_ms = 10000;
	options.margin_ms = 5000;
	EXPECT(lockd_run(client, "blocked", LOCKD_FOREVER, &options, outlive_lease, NULL), LOCKD_SESSION_EXPIRED);
	CHECK(has_error("; lost the lock blocked"));
}

static atomic_bool started;

static int await_loss(void *user, struct lockd_hold *hold) {
	(void)user;
	started = true;
	CHECK(lockd_hold_wait(hold, LOCKD_FOREVER) == LOCKD_SIGNAL_LOST);
	return 0;
}

static void *lead_until_closed(void *own_client) {
	EXPECT(lockd_lead(own_client, "closed", NULL, await_loss, NULL), LOCKD_CLOSED);
	return NULL;
}

static void test_closing_the_client_ends_the_calls(void) {
	struct lockd_client *own;
	pthread_t threads[2];

	OK(lockd_open(NULL, &own));
	for (int i = 0; i < 2; i++)
		CHECK(pthread_create(&threads[i], NULL, lead_until_closed, own) == 0);
	AWAIT(started && count_waiters(client, "closed") == 1);
	lockd_close(own);
	for (int i = 0; i < 2; i++)
		CHECK(pthread_join(threads[i], NULL) == 0);
}

/* ---- lockd_lead() ----------------------------------------------------------------------------------------------- */

static int serve_term(void *user, struct lockd_hold *hold) {
	static uint64_t last_token;
	int term = ++*(int *)user;

	CHECK(lockd_hold_token(hold, NULL) > last_token);
	last_token = lockd_hold_token(hold, NULL);
	order(term == 2 ? LOCKD_ORDER_REVOKE_NOW : LOCKD_ORDER_RECALL, hold, 0);
	CHECK(lockd_hold_wait(hold, PATIENCE_MS) != LOCKD_SIGNAL_NONE);
	return term < 3 ? 0 : term == 3 ? LOCKD_CANCELLED : -9;
}

static void test_lead_repeats_only_after_a_signal(void) {
	int terms = 0;

	OK(lockd_lead(client, "led", &options, return_user, &(int){0}));
	CHECK(lockd_lead(client, "led", &options, return_user, &(int){-3}) == -3);
	CHECK(lockd_lead(client, "led", &options, serve_term, &terms) == -9);
	CHECK(terms == 4);
	AWAIT(count_waiters(client, "led") == -1);
}

/* ---- Holds of the program's own session ------------------------------------------------------------------------- */

static void test_signal_covers_every_lock_of_a_hold(void) {
	static const char *const names[] = {"many/a", "many/b", "many/c", "many/d", "many/e"};
	const struct lockd_with with = {.size = sizeof with, .names = names, .n_names = 5};
	struct lockd_session *session = open_session(client);
	struct lockd_hold *hold;
	int fd;

	OK(lockd_acquire_with(session, &with, PATIENCE_MS, &hold));
	OK(lockd_hold_fd(hold, &fd));
	order(LOCKD_ORDER_REVOKE_NOW, hold, 4);
	CHECK(is_readable(fd, PATIENCE_MS));
	CHECK(lockd_hold_signal(hold) == LOCKD_SIGNAL_REVOKED);
	OK(lockd_session_close(session, PATIENCE_MS));
}

static void test_ended_session_fires_the_signal(void) {
	struct lockd_session *session;
	struct lockd_hold *hold;
	int fd;

	OK(lockd_session_open(client, NULL, PATIENCE_MS, &session));
	hold = acquire(session, "ended", 0);
	OK(lockd_hold_fd(hold, &fd));
	OK(lockd_give_order(client,
			    &(struct lockd_order){.size = sizeof(struct lockd_order),
						  .kind = LOCKD_ORDER_END,
						  .session = lockd_session_id(session)},
			    PATIENCE_MS));
	CHECK(is_readable(fd, PATIENCE_MS));
	CHECK(lockd_hold_remaining_ms(hold) == 0);
	(void)lockd_session_close(session, PATIENCE_MS);
}

static atomic_int waiter_stat = -1; /* the descriptor of the waiting thread's status file */

static void *wait_for_loss(void *hold) {
	waiter_stat = open("/proc/thread-self/stat", O_RDONLY | O_CLOEXEC);
	CHECK(lockd_hold_wait(hold, LOCKD_FOREVER) == LOCKD_SIGNAL_LOST);
	return NULL;
}

static bool is_waiter_asleep(void) {
	char text[256] = "";

	return pread(waiter_stat, text, sizeof text - 1, 0) > 0 && strstr(text, ") S ");
}

/* The thread may first sleep on the client's mutex, so it must be asleep between many calls that take that mutex. */
static pthread_t start_waiter(struct lockd_hold *hold) {
	pthread_t thread;

	CHECK(pthread_create(&thread, NULL, wait_for_loss, hold) == 0);
	for (int i = 0; i < 20; i++) {
		AWAIT(is_waiter_asleep());
		CHECK(lockd_hold_signal(hold) == LOCKD_SIGNAL_NONE);
	}
	CHECK(close(atomic_exchange(&waiter_stat, -1)) == 0);
	return thread;
}

/* The second acquire reuses the cached hold. */
static void test_release_and_close_end_a_wait(void) {
	struct lockd_session *session = open_session(client);
	struct lockd_hold *hold = acquire(session, "cached", LOCKD_CACHE);
	pthread_t thread = start_waiter(hold);
	int fd;

	OK(lockd_hold_fd(hold, &fd));
	OK(lockd_hold_release(hold, 0, PATIENCE_MS));
	CHECK(pthread_join(thread, NULL) == 0);
	CHECK(fcntl(fd, F_GETFD) == -1);

	thread = start_waiter(acquire(session, "cached", LOCKD_CACHE));
	OK(lockd_session_close(session, PATIENCE_MS));
	CHECK(pthread_join(thread, NULL) == 0);
}

int main(void) {
	static void (*const tests[])(void) = {
		test_invalid_arguments,
		test_error_releases_the_lock,
		test_waits_end,
		test_only_a_loss_is_an_error,
		test_signal_precedes_the_end_of_the_lease,
		test_closing_the_client_ends_the_calls,
		test_lead_repeats_only_after_a_signal,
		test_signal_covers_every_lock_of_a_hold,
		test_ended_session_fires_the_signal,
		test_release_and_close_end_a_wait,
	};

	OK(lockd_open(NULL, &client));
	for (size_t i = 0; i < sizeof tests / sizeof *tests; i++) {
		canceller = (struct lockd_canceller){0};
		options = (struct lockd_run_options){
			.size = sizeof options, .ttl_ms = LONG_TTL_MS, .canceller = &canceller};
		tests[i]();
	}
	lockd_close(client);
	return 0;
}

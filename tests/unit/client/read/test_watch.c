/* SPDX-License-Identifier: Apache-2.0 */
/* Starting, resuming and merging the event streams of two groups. Both use one connection, so events arrive in the
 * order in which the test sends them. */
#include "tests/unit/client/harness/fake.h"

#include "client-lib/src/read/watch.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>
#include <stdatomic.h>
#include <stdio.h>
#include <unistd.h>

enum { GAP = 0, START = 1 << 20, REFUSED, EVENTS_MAX = 2 * LOCKD__WATCH_EVENTS_MAX };

static struct fake *node;
static struct lockd_client *client;
static struct fake_request streams[3]; /* by group */
static uint64_t revisions[3], tokens[EVENTS_MAX];
static char resumes[EVENTS_MAX][32];
static atomic_uint n_received;
static unsigned n_checked;

static void on_event(void *user, const struct lockd_news *event) {
	(void)user;
	assert_int_equal(event->kind, event->token ? LOCKD_NEWS_GRANTED : LOCKD_NEWS_GAP);
	tokens[n_received] = event->token;
	(void)snprintf(resumes[n_received], sizeof *resumes, "%s", event->resume);
	n_received++;
}

static void on_start(void *user, const char *resume) {
	on_event(user, &(struct lockd_news){.kind = LOCKD_NEWS_GRANTED, .token = START, .resume = resume});
}

static int connect_only(void **test) {
	struct fake_manner manner = fake_leader;

	(void)test;
	n_received = n_checked = 0;
	manner.groups = 2;
	manner.leaders[0] = 1;
	node = fake_new(&manner);
	client = fake_client(fake_address(node));
	return 0;
}

static void take_subscriptions(void) {
	for (int group = 1; group <= 2; group++) {
		streams[group] = fake_take_kind(node, CLIENT__REQUEST__BODY_WATCH);
		assert_true(streams[group].message->watch->moves);
		revisions[group] = 0x10;
	}
}

static void confirm(int group) {
	Client__Reply reply = CLIENT__REPLY__INIT;

	reply.revision = revisions[group];
	fake_reply(node, &streams[group], &reply);
}

static void resume_from(const char *cursor) {
	struct lockd_watcher *watcher;

	assert_int_equal(lockd_watch(client, "", cursor, on_event, NULL, &watcher), LOCKD_OK);
	take_subscriptions();
	confirm(1);
	confirm(2);
}

static int begin(void **test) {
	connect_only(test);
	resume_from("10-10");
	return 0;
}

static int end(void **test) {
	(void)test;
	lockd_close(client);
	fake_request_free(&streams[1]);
	fake_request_free(&streams[2]);
	fake_free(node);
	return 0;
}

/* `number` is the token of a grant or the move of a marker. */
static void send_event(uint32_t group, Client__Event__Kind kind, uint32_t number) {
	Client__Event event = CLIENT__EVENT__INIT;

	event.kind = kind;
	event.token = event.move = number;
	event.group = 3 - group;
	event.whole = kind != CLIENT__EVENT__KIND__POSITION;
	event.revision = event.whole ? ++revisions[group] : 0;
	fake_event(node, &streams[group], &event);
}

#define SEND(group, kind, number) send_event(group, CLIENT__EVENT__KIND__##kind, number)

/* Sends an event of group 1 that is not the last of its revision. */
static void send_partial(Client__Event__Kind kind, uint64_t revision, uint32_t number) {
	Client__Event event = CLIENT__EVENT__INIT;

	event.kind = kind;
	event.token = event.move = number;
	event.group = 2;
	event.revision = revision;
	fake_event(node, &streams[1], &event);
}

static void expect(uint64_t token) {
	for (int ms = 0; n_received <= n_checked && ms < 4 * FAKE_PATIENCE_MS; ms++) {
		(void)lockd_dispatch(client); /* fails unless the client is polled */
		usleep(1000);
	}
	assert_true(n_received > n_checked);
	assert_int_equal(tokens[n_checked++], token);
}

static void *watch_without_cursor(void *returned) {
	struct lockd_watcher *watcher;

	assert_int_equal(lockd_watch(client, "", NULL, on_event, NULL, &watcher), LOCKD_OK);
	*(atomic_bool *)returned = true;
	return NULL;
}

static void test_watch__waits_for_all_groups(void **test) {
	atomic_bool returned = false;
	pthread_t thread;

	(void)test;
	assert_int_equal(pthread_create(&thread, NULL, watch_without_cursor, &returned), 0);
	take_subscriptions();
	confirm(1);
	SEND(1, GRANTED, 1);
	expect(1);
	assert_false(returned);
	confirm(2);
	assert_int_equal(pthread_join(thread, NULL), 0);
	SEND(2, GRANTED, 2);
	expect(2);
}

static void expect_one_gap_at_the_start(void) {
	atomic_bool returned;

	watch_without_cursor(&returned);
	take_subscriptions();
	confirm(1);
	confirm(2);
	SEND(1, GRANTED, 1);
	expect(GAP);
	expect(1);
	assert_string_equal(resumes[0], "10-10");
}

static void test_watch__reports_a_gap_after_waiting_in_vain(void **test) {
	(void)test;
	expect_one_gap_at_the_start();
}

static void test_watch__reports_a_gap_if_it_cannot_wait(void **test) {
	int fd;

	(void)test;
	assert_int_equal(lockd_poll_fd(client, &fd), LOCKD_OK);
	expect_one_gap_at_the_start();
}

static void test_watch__passes_a_cursor_to_the_start_callback(void **test) {
	struct lockd_watch_options options = {.on_news = on_event, .on_start = on_start};
	struct lockd_watcher *watcher;

	(void)test;
	assert_int_equal(lockd_watch_with(client, &options, &watcher), LOCKD_MISUSE);
	options.size = sizeof options;
	assert_int_equal(lockd_watch_with(client, &options, &watcher), LOCKD_OK);
	take_subscriptions();
	confirm(2);
	SEND(2, GRANTED, 1);
	confirm(1);
	expect(1);
	expect(START);
	assert_string_equal(resumes[0], "0-11");
	assert_string_equal(resumes[1], "10-11");
}

static void test_watch__reports_gaps_after_an_unknown_position(void **test) {
	(void)test;
	resume_from(LOCKD_RESUME_UNKNOWN);
	expect(GAP);
	expect(GAP);
	assert_string_equal(resumes[1], "10-10");
}

static void test_watch__resumes_within_a_revision_that_has_a_marker(void **test) {
	(void)test;
	resume_from("10+3-10");
	send_partial(CLIENT__EVENT__KIND__GRANTED, 0x11, 1);
	send_partial(CLIENT__EVENT__KIND__EXPORTED, 0x11, 1);
	send_partial(CLIENT__EVENT__KIND__GRANTED, 0x11, 2);
	SEND(1, GRANTED, 3);
	expect(3);
}

static void test_watch__reports_a_gap_if_a_resumed_revision_is_shorter(void **test) {
	(void)test;
	resume_from("10+2-10");
	SEND(1, GRANTED, 1);
	SEND(1, GRANTED, 2);
	expect(GAP);
	expect(2);
}

/* A cursor that counted these events would skip those of the next revision. */
static void test_watch__does_not_count_the_rest_of_a_truncated_revision(void **test) {
	(void)test;
	SEND(1, GAP, 0);
	send_partial(CLIENT__EVENT__KIND__GRANTED, 0x11, 1);
	expect(GAP);
	expect(1);
	assert_string_equal(resumes[1], "11-10");
}

static void test_watch__orders_a_move_and_its_reversal(void **test) {
	(void)test;
	SEND(2, IMPORTED, 1);
	SEND(2, GRANTED, 2);
	SEND(2, EXPORTED, 2);
	SEND(2, IMPORTED, 3);
	SEND(2, GRANTED, 4);
	SEND(1, GRANTED, 1);
	SEND(1, EXPORTED, 1);
	SEND(1, IMPORTED, 2);
	SEND(1, GRANTED, 3);
	SEND(1, EXPORTED, 3);
	for (uint64_t token = 1; token <= 4; token++)
		expect(token);
	/* A resume position never includes deferred events. */
	assert_string_equal(resumes[0], "11-10");
	assert_string_equal(resumes[2], "14-13");
}

static void test_watch__resumes_between_export_and_import(void **test) {
	(void)test;
	SEND(2, IMPORTED, 1);
	SEND(2, GRANTED, 2);
	SEND(1, POSITION, 1);
	expect(2);
}

static void test_watch__reports_a_skipped_import(void **test) {
	(void)test;
	SEND(1, GRANTED, 1);
	SEND(1, EXPORTED, 1);
	SEND(2, POSITION, 1);
	SEND(2, GRANTED, 3);
	expect(1);
	expect(GAP);
	expect(3);
}

static void test_watch__reports_gaps_around_a_silent_source(void **test) {
	(void)test;
	SEND(2, IMPORTED, 1);
	SEND(2, GRANTED, 2);
	expect(GAP);
	expect(2);
	SEND(1, GRANTED, 1);
	SEND(1, EXPORTED, 1);
	expect(1);
	expect(GAP);
}

static void test_watch__requests_again_what_it_cannot_defer(void **test) {
	struct fake_request request;

	(void)test;
	SEND(2, IMPORTED, 1);
	for (uint32_t token = 1; token < LOCKD__WATCH_EVENTS_MAX + 10; token++)
		SEND(2, GRANTED, token);
	SEND(1, EXPORTED, 1);
	for (uint32_t token = 1; token < LOCKD__WATCH_EVENTS_MAX; token++)
		expect(token);
	request = fake_take_kind(node, CLIENT__REQUEST__BODY_WATCH);
	assert_int_equal(request.message->group, 2);
	assert_int_equal(request.message->watch->after, 0x10 + LOCKD__WATCH_EVENTS_MAX);
	fake_request_free(&request);
}

static void test_watch__ignores_the_events_of_a_stopped_watch(void **test) {
	struct lockd_watcher *stopped;
	struct fake_request requests[2];
	Client__Event event = CLIENT__EVENT__INIT;

	(void)test;
	assert_int_equal(lockd_watch(client, "", "10-10", on_event, NULL, &stopped), LOCKD_OK);
	for (int i = 0; i < 2; i++)
		requests[i] = fake_take_kind(node, CLIENT__REQUEST__BODY_WATCH);
	event.kind = CLIENT__EVENT__KIND__GRANTED;
	event.whole = true;
	event.token = event.revision = 0x11;
	fake_event(node, &requests[1], &event);
	expect(0x11);
	assert_string_equal(resumes[0], "10-11");

	lockd_watch_stop(stopped);
	event.token = event.revision = 0x12;
	for (int i = 0; i < 2; i++) {
		fake_event(node, &requests[i], &event);
		fake_request_free(&requests[i]);
	}
	SEND(1, GRANTED, 1);
	expect(1);
	assert_string_equal(resumes[1], "11-10");
}

static void on_refused(void *user, enum lockd_status status) {
	assert_int_equal(status, LOCKD_LIMIT);
	on_event(user, &(struct lockd_news){.kind = LOCKD_NEWS_GRANTED, .token = REFUSED, .resume = ""});
}

static void watch_with_size(size_t size) {
	const struct lockd_watch_options options = {.size = size, .on_news = on_event, .on_refused = on_refused};
	struct lockd_watcher *watcher;

	assert_int_equal(lockd_watch_with(client, &options, &watcher), LOCKD_OK);
	take_subscriptions();
	confirm(1);
}

static void refuse_and_expect_retry(void) {
	fake_reply_status(node, &streams[2], LOCKD_LIMIT);
	fake_request_free(&streams[2]);
	streams[2] = fake_take_kind(node, CLIENT__REQUEST__BODY_WATCH);
}

static void test_watch__reports_the_limit_and_leaves_the_other_groups(void **test) {
	(void)test;
	watch_with_size(sizeof(struct lockd_watch_options));
	fake_reply_status(node, &streams[2], LOCKD_LIMIT);
	expect(REFUSED);
	SEND(1, GRANTED, 1);
	assert_false(fake_has(node, 2100));
	assert_int_equal(n_received, 1);
}

static void test_watch__of_an_older_program_retries_at_the_limit(void **test) {
	(void)test;
	watch_with_size(offsetof(struct lockd_watch_options, on_refused));
	refuse_and_expect_retry();
	assert_int_equal(n_received, 0);
}

static void test_watch__that_has_started_retries_at_the_limit(void **test) {
	(void)test;
	watch_with_size(sizeof(struct lockd_watch_options));
	confirm(2);
	refuse_and_expect_retry();
	assert_int_equal(n_received, 0);
}

static void *watch_beyond_the_limit(void *status) {
	struct lockd_watcher *watcher;

	*(enum lockd_status *)status = lockd_watch(client, "", NULL, on_event, NULL, &watcher);
	return watcher;
}

static void test_watch__returns_the_limit(void **test) {
	enum lockd_status status;
	pthread_t thread;
	void *watcher;

	(void)test;
	assert_int_equal(pthread_create(&thread, NULL, watch_beyond_the_limit, &status), 0);
	take_subscriptions();
	fake_reply_status(node, &streams[2], LOCKD_LIMIT);
	assert_int_equal(pthread_join(thread, &watcher), 0);
	assert_int_equal(status, LOCKD_LIMIT);
	assert_null(watcher);
}

int main(void) {
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup_teardown(test_watch__reports_the_limit_and_leaves_the_other_groups, connect_only,
						end),
		cmocka_unit_test_setup_teardown(test_watch__of_an_older_program_retries_at_the_limit, connect_only,
						end),
		cmocka_unit_test_setup_teardown(test_watch__that_has_started_retries_at_the_limit, connect_only, end),
		cmocka_unit_test_setup_teardown(test_watch__returns_the_limit, connect_only, end),
		cmocka_unit_test_setup_teardown(test_watch__waits_for_all_groups, connect_only, end),
		cmocka_unit_test_setup_teardown(test_watch__reports_a_gap_after_waiting_in_vain, connect_only, end),
		cmocka_unit_test_setup_teardown(test_watch__reports_a_gap_if_it_cannot_wait, connect_only, end),
		cmocka_unit_test_setup_teardown(test_watch__passes_a_cursor_to_the_start_callback, connect_only, end),
		cmocka_unit_test_setup_teardown(test_watch__reports_gaps_after_an_unknown_position, connect_only, end),
		cmocka_unit_test_setup_teardown(test_watch__resumes_within_a_revision_that_has_a_marker, connect_only,
						end),
		cmocka_unit_test_setup_teardown(test_watch__reports_a_gap_if_a_resumed_revision_is_shorter,
						connect_only, end),
		cmocka_unit_test_setup_teardown(test_watch__does_not_count_the_rest_of_a_truncated_revision, begin,
						end),
		cmocka_unit_test_setup_teardown(test_watch__orders_a_move_and_its_reversal, begin, end),
		cmocka_unit_test_setup_teardown(test_watch__resumes_between_export_and_import, begin, end),
		cmocka_unit_test_setup_teardown(test_watch__reports_a_skipped_import, begin, end),
		cmocka_unit_test_setup_teardown(test_watch__reports_gaps_around_a_silent_source, begin, end),
		cmocka_unit_test_setup_teardown(test_watch__requests_again_what_it_cannot_defer, begin, end),
		cmocka_unit_test_setup_teardown(test_watch__ignores_the_events_of_a_stopped_watch, begin, end),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

/* SPDX-License-Identifier: Apache-2.0 */
/* The events of lockd_run_async() and lockd_lead_async(), and the requests that they send, in virtual time. */
#include "client-lib/src/base/clock.h"
#include "client-lib/src/client.h"
#include "client-lib/src/session/campaign.h"
#include "tests/unit/client/harness/virtual_cluster.h"

#include <stdarg.h>

#include <cmocka.h>
#include <string.h>

enum { TTL_MS = 10000, STEP_MS = 200, LOG_BYTES = 64 };

static struct lockd_client *client;
static struct lockd_call *call;
static struct lockd_run_options options;
static struct lockd_run_event last;
static char events[LOG_BYTES];   /* G, S, E, W, R and J, for the kinds */
static char requests[LOG_BYTES]; /* t for Take, g for Give, c for Close */
static enum lockd_status take_status;
static uint32_t cooldown_ms; /* of the last Give */
static unsigned warnings;
static void (*reaction)(const struct lockd_run_event *event); /* or NULL */

void lockd__driver_warn(const char *, ...) {
	warnings++;
}

static void append(char *log, char letter) {
	assert_true(strlen(log) < LOG_BYTES - 1);
	log[strlen(log)] = letter;
}

static void answer(const Client__Request *request, Client__Reply *reply) {
	static Client__Held held = CLIENT__HELD__INIT, *list[] = {&held};

	if (request->body_case == CLIENT__REQUEST__BODY_ATTEND) {
		reply->listed = true;
		reply->held = list;
		reply->n_held = held.token;
	} else if (request->body_case == CLIENT__REQUEST__BODY_TAKE) {
		append(requests, 't');
		reply->status = take_status;
		reply->token = held.token = take_status == LOCKD_OK;
		held.name = (ProtobufCBinaryData){4, (uint8_t *)"lock"};
		held.sequence = request->sequence;
	} else if (request->body_case == CLIENT__REQUEST__BODY_GIVE) {
		append(requests, 'g');
		cooldown_ms = request->give->rest_ms;
	} else if (request->body_case == CLIENT__REQUEST__BODY_CLOSE) {
		append(requests, 'c');
	}
}

static void on_event(void *, const struct lockd_run_event *event) {
	append(events, " GSEWRJ"[event->kind]);
	last = *event;
	if (reaction)
		reaction(event);
}

static void expect(const char *expected_events, const char *expected_requests) {
	assert_string_equal(events, expected_events);
	assert_string_equal(requests, expected_requests);
	memset(events, 0, sizeof events);
	memset(requests, 0, sizeof requests);
}

static void pass(int ms) {
	virtual_run(client, ms);
}

/* The program does not dispatch while `calling` is set. */
static void pass_without_callbacks(int ms) {
	client->handle.calling = true;
	pass(ms);
	client->handle.calling = false;
	client->handle.callbacks_due = true;
}

static void set_nodes(enum virtual_state state) {
	for (uint32_t node = 1; node <= VIRTUAL_NODES; node++)
		virtual_cluster.states[node] = state;
}

static void lead(void) {
	assert_int_equal(lockd_lead_async(client, "lock", &options, on_event, NULL, &call), LOCKD_OK);
}

static void run(int wait_ms) {
	assert_int_equal(lockd_run_async(client, "lock", wait_ms, &options, on_event, NULL, &call), LOCKD_OK);
}

static void end(enum lockd_end how) {
	assert_int_equal(lockd_run_end(call, how, 0), LOCKD_OK);
}

static void become_leader(void) {
	lead();
	pass(STEP_MS);
	expect("G", "t");
}

static void close_client(void) {
	lockd_close(client);
	client = NULL;
}

static int start(void **) {
	client = virtual_begin_direct(0);
	virtual_cluster.answer_session = answer;
	options = (struct lockd_run_options){.size = sizeof options};
	memset(events, 0, sizeof events);
	memset(requests, 0, sizeof requests);
	take_status = LOCKD_OK;
	warnings = cooldown_ms = 0;
	reaction = NULL;
	return 0;
}

static int halt(void **) {
	reaction = NULL;
	close_client();
	return 0;
}

static void test_run_async__rejects_misuse(void **) {
	assert_int_equal(lockd_run_async(client, "lock", 0, NULL, NULL, NULL, &call), LOCKD_MISUSE);
	assert_int_equal(lockd_run_async(client, "", 0, NULL, on_event, NULL, &call), LOCKD_MISUSE);
	assert_int_equal(lockd_lead_async(NULL, "lock", NULL, on_event, NULL, &call), LOCKD_MISUSE);
	assert_int_equal(lockd_run_end(NULL, LOCKD_END_CANCEL, 0), LOCKD_MISUSE);
	lead();
	assert_int_equal(lockd_run_end(call, LOCKD_END_DONE, 0), LOCKD_MISUSE);
	pass(STEP_MS);
	assert_int_equal(lockd_run_end(call, 0, 0), LOCKD_MISUSE);
	assert_int_equal(lockd_run_end(call, LOCKD_END_DONE, UINT32_MAX), LOCKD_MISUSE);
	assert_int_equal(lockd_hold_release(last.hold, 0, 0), LOCKD_MISUSE);
	assert_int_equal(lockd_hold_release_async(last.hold, 0), LOCKD_MISUSE);
	assert_int_equal(lockd_session_close(last.session, 0), LOCKD_MISUSE);
	pass(STEP_MS);
	expect("G", "t");
}

static void test_run_async__copies_its_arguments_and_releases_when_told(void **) {
	char name[] = "lock", label[] = "label";

	options.label = label;
	assert_int_equal(lockd_run_async(client, name, LOCKD_TRY, &options, on_event, NULL, &call), LOCKD_OK);
	name[0] = label[0] = 'x';
	pass(3 * TTL_MS);
	expect("G", "t");
	assert_string_equal(lockd_hold_name(last.hold, 0), "lock");
	assert_string_equal(last.session->label, "label");
	assert_int_equal(lockd_hold_token(last.hold, NULL), 1);

	assert_int_equal(lockd_run_end(call, LOCKD_END_AGAIN, 700), LOCKD_OK);
	assert_int_equal(lockd_run_end(call, LOCKD_END_AGAIN, 0), LOCKD_MISUSE);
	pass(STEP_MS);
	expect("E", "gc");
	assert_int_equal(last.status, LOCKD_OK);
	assert_int_equal(cooldown_ms, 700);
}

static void test_run_async__cancellation_stops_a_holder_and_keeps_its_lock(void **) {
	become_leader();
	end(LOCKD_END_CANCEL);
	pass(3 * TTL_MS);
	expect("S", "");
	assert_int_equal(last.signal, LOCKD_SIGNAL_CANCELLED);
	end(LOCKD_END_AGAIN);
	pass(STEP_MS);
	expect("E", "gc");
	assert_int_equal(last.status, LOCKD_CANCELLED);
}

static void test_run_async__repeats_the_stop_for_a_more_severe_signal(void **) {
	become_leader();
	end(LOCKD_END_CANCEL);
	pass(STEP_MS);
	set_nodes(VIRTUAL_VANISHED);
	pass((int)lockd_hold_remaining_ms(last.hold) - TTL_MS / 20);
	expect("SS", "");
	assert_int_equal(last.signal, LOCKD_SIGNAL_LOST);
	assert_true(lockd_hold_remaining_ms(last.hold) > 0);
	end(LOCKD_END_DONE);
	pass(TTL_MS);
	expect("E", "");
	assert_int_equal(last.status, LOCKD_SESSION_EXPIRED);
	assert_int_not_equal(last.release_status, LOCKD_OK);
}

static void test_run_async__leader_returns_after_an_outage_and_warns_once(void **) {
	become_leader();
	set_nodes(VIRTUAL_STOPPED);
	pass(2 * TTL_MS);
	expect("S", "");
	end(LOCKD_END_AGAIN);
	pass(6 * TTL_MS);
	set_nodes(VIRTUAL_UP);
	pass(TTL_MS);
	assert_string_equal(events, "G");
	assert_int_equal(lockd_hold_signal(last.hold), LOCKD_SIGNAL_NONE);
	assert_int_equal(warnings, 1);
}

static void wait_through_outage(int wait_ms) {
	take_status = LOCKD_QUEUED;
	run(wait_ms);
	pass(STEP_MS);
	set_nodes(VIRTUAL_STOPPED);
	pass(3 * TTL_MS);
	take_status = LOCKD_OK;
	set_nodes(VIRTUAL_UP);
}

static void test_run_async__waiter_keeps_its_session_through_an_outage(void **) {
	wait_through_outage(LOCKD_FOREVER);
	pass(TTL_MS / 2);
	expect("G", "tt");
	assert_int_equal(warnings, 0);
}

static void test_run_async__waiter_that_loses_its_place_warns(void **) {
	char error[512];

	wait_through_outage(LOCKD_FOREVER);
	virtual_cluster.renewal = LOCKD_SESSION_EXPIRED;
	while (warnings == 0 && !*events)
		pass(1);
	virtual_cluster.renewal = LOCKD_OK;
	lockd_last_error(client, error, sizeof error);
	assert_non_null(strstr(error, "; lost its place in the queue for lock"));
	pass(TTL_MS);
	assert_string_equal(events, "G");
	assert_int_equal(warnings, 1);
}

static void test_run_async__wait_that_ends_in_an_outage_is_withdrawn_afterwards(void **) {
	wait_through_outage(2 * TTL_MS);
	expect("E", "t");
	assert_int_equal(last.status, LOCKD_UNREACHABLE);
	pass(TTL_MS);
	expect("", "c");
}

static void test_run_async__reports_progress_in_place_of_warnings(void **) {
	options.progress = 1;
	take_status = LOCKD_QUEUED;
	lead();
	pass(STEP_MS);
	expect("W", "t");
	take_status = LOCKD_CANCELLED; /* by an operator */
	virtual_cut(client);
	pass_without_callbacks(TTL_MS);
	expect("", "tc");
	take_status = LOCKD_QUEUED;
	pass(STEP_MS);
	expect("RW", "t");
	assert_int_equal(warnings, 0);
}

static void test_run_async__late_callback_delays_no_renewal(void **) {
	lead();
	pass_without_callbacks(3 * TTL_MS);
	expect("", "t");
	pass(STEP_MS);
	expect("G", "");
	assert_int_equal(lockd_hold_signal(last.hold), LOCKD_SIGNAL_NONE);
}

static void test_run_async__does_not_report_a_grant_that_was_lost(void **) {
	run(STEP_MS);
	pass_without_callbacks(STEP_MS);
	set_nodes(VIRTUAL_VANISHED);
	virtual_pause((int)((call->attempt.session->lease_us - lockd__clock_us()) / 1000) - TTL_MS / 20);
	lockd__callbacks_run(client);
	pass(STEP_MS);
	expect("E", "t");
	assert_int_equal(last.status, LOCKD_UNREACHABLE);
	assert_int_equal(warnings, 1);
}

static void test_run_async__cancellation_releases_an_unreported_grant_without_a_callback(void **) {
	lead();
	pass_without_callbacks(STEP_MS);
	assert_int_equal(lockd_run_end(call, LOCKD_END_DONE, 0), LOCKD_MISUSE);
	end(LOCKD_END_CANCEL);
	pass_without_callbacks(STEP_MS);
	expect("", "tc");
	pass(STEP_MS);
	expect("E", "");
	assert_int_equal(last.status, LOCKD_CANCELLED);
	assert_int_equal(last.release_status, LOCKD_OK);
}

static void test_run_async__cancellation_ends_a_wait_within_a_second_of_an_outage(void **) {
	take_status = LOCKD_QUEUED;
	run(LOCKD_FOREVER);
	pass(STEP_MS);
	set_nodes(VIRTUAL_VANISHED);
	end(LOCKD_END_CANCEL);
	pass(1000 + STEP_MS);
	expect("E", "t");
	assert_int_equal(last.status, LOCKD_CANCELLED);
	assert_int_equal(last.release_status, LOCKD_DEADLINE);
}

static void test_run_async__try_ends_at_its_timeout(void **) {
	set_nodes(VIRTUAL_VANISHED);
	for (options.timeout_ms = 0; options.timeout_ms < 8000; options.timeout_ms += 3500) {
		run(LOCKD_TRY);
		pass((int)(options.timeout_ms ? options.timeout_ms : 3000) - STEP_MS);
		expect("", "");
		pass(2 * STEP_MS);
		expect("E", "");
		assert_int_equal(last.status, LOCKD_UNREACHABLE);
	}
}

static void test_run_async__token_is_valid_only_while_the_program_may_work(void **) {
	assert_int_equal(lockd_run_token(NULL), 0);
	lead();
	pass_without_callbacks(STEP_MS);
	assert_int_equal(lockd_run_token(call), 0);
	pass(STEP_MS);
	assert_int_equal(lockd_run_token(call), 1);
	end(LOCKD_END_AGAIN);
	assert_int_equal(lockd_run_token(call), 0);
	pass(STEP_MS);
	assert_int_equal(lockd_run_token(call), 1);
	virtual_pause(TTL_MS);
	assert_int_equal(lockd_run_token(call), 0);
	assert_string_equal(events, "GG");
}

static void test_run_async__reports_jeopardy_and_its_end(void **) {
	options.progress = 1;
	lead();
	pass(STEP_MS);
	assert_int_equal(last.kind, LOCKD_RUN_GRANTED);
	set_nodes(VIRTUAL_STOPPED);
	pass(TTL_MS * 6 / 10);
	assert_int_equal(last.kind, LOCKD_RUN_SESSION_STATE);
	assert_int_equal(lockd_session_get_state(last.session), LOCKD_JEOPARDY);
	set_nodes(VIRTUAL_UP);
	pass(TTL_MS);
	assert_string_equal(strchr(events, 'G'), "GJJ");
}

static void test_run_async__release_waits_for_its_timeout_unless_abandoned(void **) {
	options.timeout_ms = 1000;
	options.release_timeout_ms = UINT32_MAX;
	become_leader();
	set_nodes(VIRTUAL_VANISHED);
	end(LOCKD_END_DONE);
	pass(TTL_MS * 7 / 10);
	expect("", "");
	end(LOCKD_END_ABANDON);
	pass(1);
	expect("E", "");
	assert_int_equal(last.release_status, LOCKD_DEADLINE);
}

static void end_and_use_hold(const struct lockd_run_event *event) {
	assert_int_equal(lockd_run_end(event->call, event->hold ? LOCKD_END_DONE : LOCKD_END_CANCEL, 0), LOCKD_OK);
	if (event->hold)
		assert_int_equal(lockd_hold_token(event->hold, NULL), 1);
}

static void test_run_async__reuses_a_session_and_can_be_ended_in_its_callback(void **) {
	reaction = end_and_use_hold;
	for (int i = 0; i < 3; i++) {
		run(LOCKD_TRY);
		pass(STEP_MS);
		expect("GE", i == 0 ? "tgc" : "tg");
	}
	assert_int_equal(client->idle_sessions.n, 1);
}

static void test_run_async__close_completes_a_release(void **) {
	become_leader();
	end(LOCKD_END_DONE);
	close_client();
	expect("E", "gc");
	assert_int_equal(last.status, LOCKD_OK);
}

static void test_run_async__close_withdraws_a_waiter(void **) {
	take_status = LOCKD_QUEUED;
	lead();
	pass(STEP_MS);
	close_client();
	expect("E", "tc");
	assert_int_equal(last.status, LOCKD_CLOSED);
}

static void test_run_async__close_stops_a_holder_and_leaves_its_lock(void **) {
	become_leader();
	close_client();
	expect("SE", "");
	assert_int_equal(last.status, LOCKD_CLOSED);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, start, halt)

int main(void) {
	const struct CMUnitTest tests[] = {
		TEST(test_run_async__rejects_misuse),
		TEST(test_run_async__copies_its_arguments_and_releases_when_told),
		TEST(test_run_async__cancellation_stops_a_holder_and_keeps_its_lock),
		TEST(test_run_async__repeats_the_stop_for_a_more_severe_signal),
		TEST(test_run_async__leader_returns_after_an_outage_and_warns_once),
		TEST(test_run_async__waiter_keeps_its_session_through_an_outage),
		TEST(test_run_async__waiter_that_loses_its_place_warns),
		TEST(test_run_async__wait_that_ends_in_an_outage_is_withdrawn_afterwards),
		TEST(test_run_async__reports_progress_in_place_of_warnings),
		TEST(test_run_async__late_callback_delays_no_renewal),
		TEST(test_run_async__does_not_report_a_grant_that_was_lost),
		TEST(test_run_async__cancellation_releases_an_unreported_grant_without_a_callback),
		TEST(test_run_async__cancellation_ends_a_wait_within_a_second_of_an_outage),
		TEST(test_run_async__try_ends_at_its_timeout),
		TEST(test_run_async__token_is_valid_only_while_the_program_may_work),
		TEST(test_run_async__reports_jeopardy_and_its_end),
		TEST(test_run_async__release_waits_for_its_timeout_unless_abandoned),
		TEST(test_run_async__reuses_a_session_and_can_be_ended_in_its_callback),
		TEST(test_run_async__close_completes_a_release),
		TEST(test_run_async__close_withdraws_a_waiter),
		TEST(test_run_async__close_stops_a_holder_and_leaves_its_lock),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

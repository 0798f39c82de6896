/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/unit/client/harness/fake.h"

#include "api/limits.h"
#include "client-lib/src/client.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>
#include <pthread.h>

enum {
	TOKEN = 5000,
	TTL_MS = 600000,
	QUIET_MS = 50, /* how long a test checks that nothing happens */
};

struct scene {
	struct fake *fake;
	struct lockd_client *client;
	struct lockd_session *session;
	bool subscribed;
	uint64_t granted;          /* the sequence of the last acquire that succeeded; 0: none */
	struct lockd_hold *hold;   /* of the last acquire */
	struct fake_result result; /* of the last acquire, or of the call on `thread` */
	pthread_t thread;
};

static void on_acquired(void *user, enum lockd_status status, struct lockd_hold *hold) {
	struct scene *scene = user;

	scene->hold = hold;
	fake_done(&scene->result, status, &(struct lockd_grant){0});
}

static void answer(struct scene *scene, struct fake_request *request, enum lockd_status status) {
	Client__Held held = CLIENT__HELD__INIT, *rows[] = {&held};
	Client__Reply reply = CLIENT__REPLY__INIT;

	reply.status = status;
	if (status == LOCKD_OK && request->message->body_case == CLIENT__REQUEST__BODY_TAKE) {
		reply.token = TOKEN;
		scene->granted = request->message->sequence;
	} else if (request->message->body_case == CLIENT__REQUEST__BODY_ATTEND) {
		held.name = (ProtobufCBinaryData){.len = sizeof "lock" - 1, .data = (uint8_t *)"lock"};
		held.sequence = scene->granted;
		held.token = TOKEN;
		reply.listed = true;
		reply.held = rows;
		reply.n_held = scene->granted > 0;
	}
	fake_reply(scene->fake, request, &reply);
	fake_request_free(request);
}

static struct fake_request take(struct scene *scene, Client__Request__BodyCase kind) {
	return fake_take_kind(scene->fake, kind);
}

static void expect(struct scene *scene, Client__Request__BodyCase kind, enum lockd_status status) {
	struct fake_request request = take(scene, kind);

	answer(scene, &request, status);
}

static void start_acquire(struct scene *scene, int wait_ms) {
	const char *name = "lock";
	const struct lockd_with with = {.size = sizeof with, .names = &name, .n_names = 1, .wait_ms = wait_ms};

	scene->result = (struct fake_result){0};
	assert_int_equal(lockd_acquire_with_async(scene->session, &with, on_acquired, scene, NULL), LOCKD_OK);
}

static void await(struct scene *scene, enum lockd_status status) {
	fake_await(&scene->result);
	assert_int_equal(scene->result.status, status);
}

/* Returns a hold with LOCKD_RELEASE_NOWAIT. The first acquire also causes the recall subscription, in either order. */
static struct lockd_hold *acquire(struct scene *scene) {
	start_acquire(scene, LOCKD_TRY);
	for (int n = scene->subscribed ? 1 : 2; n > 0; n--) {
		struct fake_request request = fake_take(scene->fake);

		answer(scene, &request, LOCKD_OK);
	}
	scene->subscribed = true;
	await(scene, LOCKD_OK);
	assert_int_equal(lockd_hold_set_release_mode(scene->hold, LOCKD_RELEASE_NOWAIT), LOCKD_OK);
	return scene->hold;
}

/* Returns the unanswered request. */
static struct fake_request release(struct scene *scene, struct lockd_hold *hold) {
	assert_int_equal(lockd_hold_release(hold, 0, LOCKD_FOREVER), LOCKD_OK);
	return take(scene, CLIENT__REQUEST__BODY_GIVE);
}

static void start_thread(struct scene *scene, void *(*run)(void *)) {
	scene->result = (struct fake_result){0};
	assert_int_equal(pthread_create(&scene->thread, NULL, run, scene), 0);
}

static void *finish_thread(struct scene *scene, enum lockd_status status) {
	fake_done(&scene->result, status, &(struct lockd_grant){0});
	return NULL;
}

static void join_thread(struct scene *scene, enum lockd_status status) {
	await(scene, status);
	assert_int_equal(pthread_join(scene->thread, NULL), 0);
}

static int set_up(void **state) {
	static struct scene scene;

	scene = (struct scene){.fake = fake_new(&fake_leader)};
	scene.client = fake_client(fake_address(scene.fake));
	scene.session = fake_session(scene.client, TTL_MS);
	*state = &scene;
	return 0;
}

static int tear_down(void **state) {
	struct scene *scene = *state;

	lockd_close(scene->client);
	fake_free(scene->fake);
	return 0;
}

static void test_nowait__refuses_bad_arguments(void **state) {
	struct scene *scene = *state;

	assert_int_equal(lockd_hold_set_release_mode(NULL, LOCKD_RELEASE_NOWAIT), LOCKD_MISUSE);
	assert_int_equal(lockd_hold_set_release_mode(acquire(scene), (enum lockd_release_mode)3), LOCKD_MISUSE);
}

static void test_nowait__does_not_apply_to_a_cooldown_or_after_a_reset(void **state) {
	struct scene *scene = *state;

	assert_int_equal(lockd_hold_release(acquire(scene), 1000, 0), LOCKD_DEADLINE);
	expect(scene, CLIENT__REQUEST__BODY_GIVE, LOCKD_OK);
	assert_int_equal(lockd_hold_set_release_mode(acquire(scene), LOCKD_RELEASE_WAIT), LOCKD_OK);
	assert_int_equal(lockd_hold_release(scene->hold, 0, 0), LOCKD_DEADLINE);
	expect(scene, CLIENT__REQUEST__BODY_GIVE, LOCKD_OK);
}

static void test_nowait__pipelines_the_next_acquire(void **state) {
	struct scene *scene = *state;
	struct fake_request give = release(scene, acquire(scene)), next;

	start_acquire(scene, LOCKD_TRY);
	next = take(scene, CLIENT__REQUEST__BODY_TAKE);
	answer(scene, &give, LOCKD_NOT_HOLDER);
	answer(scene, &next, LOCKD_HELD);
	await(scene, LOCKD_HELD);
}

/* The session is marked as looping, because a busy machine may not call the library quickly enough for that. */
static void test_nowait__is_sent_although_the_expected_acquire_does_not_come(void **state) {
	struct scene *scene = *state;

	for (int i = 0; i < 3; i++) {
		struct lockd_hold *hold = acquire(scene);
		struct fake_request give;

		assert_int_equal(lockd__client_enter(scene->client), LOCKD_OK);
		scene->session->nowait.followed = true;
		scene->client->groups[0].leader.check_us = INT64_MAX; /* a probe of the leader would send it too */
		lockd__client_leave(scene->client);
		give = release(scene, hold);
		answer(scene, &give, LOCKD_OK);
	}
	assert_int_equal(lockd__client_enter(scene->client), LOCKD_OK);
	assert_false(scene->session->nowait.followed);
	lockd__client_leave(scene->client);
}

/* The leader refuses the release and runs the acquire, whose result is `status`. Returns the acquire's sequence after
 * the release has been confirmed and the stored result has been repeated. */
static uint64_t overtake(struct scene *scene, int wait_ms, enum lockd_status status) {
	struct fake_request give = release(scene, acquire(scene)), next;
	uint64_t sequence;

	start_acquire(scene, wait_ms);
	next = take(scene, CLIENT__REQUEST__BODY_TAKE);
	sequence = next.message->sequence;
	answer(scene, &next, status);
	next = take(scene, CLIENT__REQUEST__BODY_TAKE);
	assert_int_equal(next.message->sequence, sequence);
	answer(scene, &give, LOCKD_DISK_FULL);
	give = take(scene, CLIENT__REQUEST__BODY_GIVE);
	assert_false(fake_is_done(&scene->result));
	answer(scene, &give, LOCKD_OK);
	answer(scene, &next, status);
	return sequence;
}

static void test_nowait__reports_a_grant_only_after_the_release(void **state) {
	(void)overtake(*state, LOCKD_TRY, LOCKD_OK);
	await(*state, LOCKD_OK);
}

static void test_nowait__repeats_a_try_lock_that_overtook_the_release(void **state) {
	struct scene *scene = *state;
	uint64_t refused = overtake(scene, LOCKD_TRY, LOCKD_HELD);
	struct fake_request again = take(scene, CLIENT__REQUEST__BODY_TAKE);

	assert_true(again.message->sequence > refused);
	answer(scene, &again, LOCKD_HELD);
	await(scene, LOCKD_HELD);
}

static void test_nowait__does_not_repeat_an_expired_wait_in_full(void **state) {
	struct scene *scene = *state;
	struct fake_request again;

	(void)overtake(scene, 30000, LOCKD_WAIT_EXPIRED);
	again = take(scene, CLIENT__REQUEST__BODY_TAKE);
	assert_int_equal(again.message->take->wait_ms, 1);
	answer(scene, &again, LOCKD_OK);
	await(scene, LOCKD_OK);
}

static void test_nowait__delays_a_value_change_but_not_a_release(void **state) {
	struct scene *scene = *state;
	struct lockd_hold *first = acquire(scene), *second = acquire(scene);
	struct fake_request give = release(scene, first), other;
	struct fake_result changed = {0};

	assert_int_equal(lockd_set_value_async(scene->session, "other", TOKEN, "value", fake_done, &changed), LOCKD_OK);
	other = release(scene, second);
	answer(scene, &give, LOCKD_OK);
	expect(scene, CLIENT__REQUEST__BODY_SET_VALUE, LOCKD_OK);
	fake_await(&changed);
	answer(scene, &other, LOCKD_OK);
}

static void *look(void *arg) {
	struct scene *scene = arg;
	struct lockd_views *views;

	return finish_thread(scene, lockd_look(scene->client, "lock", NULL, LOCKD_FOREVER, &views));
}

static void test_nowait__delays_a_read_of_the_lock(void **state) {
	struct scene *scene = *state;
	struct fake_request give = release(scene, acquire(scene));

	start_thread(scene, look);
	assert_false(fake_has(scene->fake, QUIET_MS));
	answer(scene, &give, LOCKD_OK);
	expect(scene, CLIENT__REQUEST__BODY_SHOW, LOCKD_DENIED);
	join_thread(scene, LOCKD_DENIED);
}

static void *release_last(void *arg) {
	struct scene *scene = arg;

	return finish_thread(scene, lockd_hold_release(scene->hold, 0, LOCKD_FOREVER));
}

static void test_nowait__waits_while_the_window_is_full(void **state) {
	struct scene *scene = *state;
	struct lockd_hold *holds[LIMIT_SEQUENCE_WINDOW + 2];
	struct fake_request gives[LIMIT_SEQUENCE_WINDOW];

	for (size_t i = 0; i < LIMIT_SEQUENCE_WINDOW + 2; i++)
		holds[i] = acquire(scene);
	for (size_t i = 0; i < LIMIT_SEQUENCE_WINDOW; i++)
		gives[i] = release(scene, holds[i]);
	assert_int_equal(lockd_hold_release(holds[LIMIT_SEQUENCE_WINDOW], 0, 1), LOCKD_OK);
	start_thread(scene, release_last);
	assert_false(fake_has(scene->fake, QUIET_MS));
	assert_false(fake_is_done(&scene->result));

	for (size_t i = 0; i < LIMIT_SEQUENCE_WINDOW; i++)
		answer(scene, &gives[i], LOCKD_OK);
	join_thread(scene, LOCKD_OK);
	expect(scene, CLIENT__REQUEST__BODY_GIVE, LOCKD_OK);
	expect(scene, CLIENT__REQUEST__BODY_GIVE, LOCKD_OK);
}

static void *detach(void *arg) {
	struct scene *scene = arg;

	return finish_thread(scene, lockd_session_detach(scene->session, LOCKD_FOREVER));
}

static void test_nowait__is_repeated_before_a_detach(void **state) {
	struct scene *scene = *state;
	struct fake_request give = release(scene, acquire(scene));

	start_thread(scene, detach);
	fake_reply_status(scene->fake, &give, LOCKD_BUSY);
	fake_request_free(&give);
	expect(scene, CLIENT__REQUEST__BODY_GIVE, LOCKD_OK);
	expect(scene, CLIENT__REQUEST__BODY_DETACH, LOCKD_OK);
	join_thread(scene, LOCKD_OK);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void) {
	const struct CMUnitTest tests[] = {
		TEST(test_nowait__refuses_bad_arguments),
		TEST(test_nowait__does_not_apply_to_a_cooldown_or_after_a_reset),
		TEST(test_nowait__pipelines_the_next_acquire),
		TEST(test_nowait__is_sent_although_the_expected_acquire_does_not_come),
		TEST(test_nowait__reports_a_grant_only_after_the_release),
		TEST(test_nowait__repeats_a_try_lock_that_overtook_the_release),
		TEST(test_nowait__does_not_repeat_an_expired_wait_in_full),
		TEST(test_nowait__delays_a_value_change_but_not_a_release),
		TEST(test_nowait__delays_a_read_of_the_lock),
		TEST(test_nowait__waits_while_the_window_is_full),
		TEST(test_nowait__is_repeated_before_a_detach),
	};

	fake_takes_attend = true;
	return cmocka_run_group_tests(tests, NULL, NULL);
}

/* SPDX-License-Identifier: Apache-2.0 */
/* With lockd_poll_fd(), callbacks run on the program's own thread, and only when it dispatches them. */
#include "tests/unit/client/harness/fake.h"

#include "client-lib/src/client.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>
#include <poll.h>

struct scene {
	struct fake *fake;
	struct lockd_client *client;
	struct lockd_session *session;
	int fd;
};

static struct {
	pthread_t thread; /* the only thread on which callbacks may run */
	unsigned n;
	enum lockd_status status, inside; /* inside: result of lockd_dispatch() within a callback */
	struct lockd_client *client;
} heard;

static void on_grant(void *user, enum lockd_status status, const struct lockd_grant *grant) {
	(void)user;
	(void)grant;
	assert_true(pthread_equal(pthread_self(), heard.thread));
	heard.n++;
	heard.status = status;
	heard.inside = lockd_dispatch(heard.client);
}

static struct scene begin(void) {
	struct scene scene = {.fake = fake_new(&fake_leader)};

	scene.client = fake_client(fake_address(scene.fake));
	assert_int_equal(lockd_poll_fd(scene.client, &scene.fd), LOCKD_OK);
	scene.session = fake_session(scene.client, 0);
	heard.thread = pthread_self();
	heard.client = scene.client;
	heard.n = 0;
	return scene;
}

static bool is_readable(const struct scene *scene, int wait_ms) {
	struct pollfd ready = {.fd = scene->fd, .events = POLLIN};

	return poll(&ready, 1, wait_ms) == 1;
}

/* Requests n locks. The node grants them if `answered` is set. */
static void acquire(struct scene *scene, unsigned n, bool answered) {
	struct fake_request request;

	for (unsigned i = 0; i < n; i++) {
		assert_int_equal(lockd_acquire_async(scene->session, "a", NULL, LOCKD_FOREVER, on_grant, NULL, NULL),
				 LOCKD_OK);
		request = fake_take_kind(scene->fake, CLIENT__REQUEST__BODY_ACQUIRE);
		if (answered)
			fake_reply_status(scene->fake, &request, LOCKD_OK);
		fake_request_free(&request);
	}
}

static void test_poll_fd__is_refused_where_callbacks_run_elsewhere(void **test) {
	struct fake *fake = fake_new(&fake_leader);
	struct lockd_client *client = fake_client(fake_address(fake));
	int fd = -7;

	(void)test;
	assert_int_equal(lockd_dispatch(NULL), LOCKD_MISUSE);
	assert_int_equal(lockd_dispatch(client), LOCKD_MISUSE);
	assert_int_equal(lockd_poll_fd(client, NULL), LOCKD_MISUSE);
	(void)fake_session(client, 0);
	assert_int_equal(lockd_poll_fd(client, &fd), LOCKD_MISUSE);
	assert_int_equal(fd, -7);
	lockd_close(client);
	fake_free(fake);
}

static void test_poll_fd__runs_callbacks_and_nothing_else_does(void **test) {
	struct scene scene = begin();
	int again;

	(void)test;
	assert_int_equal(lockd_poll_fd(scene.client, &again), LOCKD_OK);
	assert_int_equal(again, scene.fd);
	while (is_readable(&scene, 0)) /* drain any events from opening the session */
		assert_int_equal(lockd_dispatch(scene.client), LOCKD_OK);

	acquire(&scene, 1, true);
	assert_true(is_readable(&scene, FAKE_PATIENCE_MS));
	assert_true(is_readable(&scene, 50));
	assert_int_equal(heard.n, 0);
	assert_int_equal(lockd_dispatch(scene.client), LOCKD_OK);
	assert_int_equal(heard.n, 1);
	assert_int_equal(heard.status, LOCKD_OK);
	assert_int_equal(heard.inside, LOCKD_MISUSE);
	assert_false(is_readable(&scene, 50));
	assert_int_equal(lockd_dispatch(scene.client), LOCKD_OK);
	assert_int_equal(heard.n, 1);
	lockd_close(scene.client);
	fake_free(scene.fake);
}

/* The program cannot dispatch while it is blocked in a close, so the close runs the pending callbacks itself. */
static void test_poll_fd__is_not_needed_for_what_a_call_ends(void **test) {
	struct scene scene = begin();

	(void)test;
	acquire(&scene, 3, false);
	assert_int_equal(lockd_session_close(scene.session, FAKE_PATIENCE_MS), LOCKD_OK);
	assert_int_equal(heard.n, 3);
	assert_int_equal(heard.status, LOCKD_CLOSED);

	scene.session = fake_session(scene.client, 0);
	acquire(&scene, 2, false);
	lockd_close(scene.client);
	assert_int_equal(heard.n, 5);
	fake_free(scene.fake);
}

int main(void) {
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_poll_fd__is_refused_where_callbacks_run_elsewhere),
		cmocka_unit_test(test_poll_fd__runs_callbacks_and_nothing_else_does),
		cmocka_unit_test(test_poll_fd__is_not_needed_for_what_a_call_ends),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

/* SPDX-License-Identifier: Apache-2.0 */
/* The threads of a client (ADR 29), and closing a handle that another thread is using. */
#include "tests/unit/client/harness/fake.h"

#include "client-lib/src/client.h"
#include "client-lib/src/driver/threads.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>
#include <glob.h>
#include <semaphore.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

static struct fake *fake;
static struct lockd_client *client;
static struct lockd_session *session;

static void begin(const struct fake_manner *manner, uint32_t ttl_ms) {
	fake = fake_new(manner);
	client = fake_client(fake_address(fake));
	session = fake_session(client, ttl_ms);
}

static void end(void) {
	lockd_close(client);
	fake_free(fake);
}

#define AWAIT(condition)                                                                                               \
	for (int waited_ms = 0; !(condition); waited_ms++) {                                                           \
		assert_true(waited_ms < FAKE_PATIENCE_MS);                                                             \
		(void)usleep(1000);                                                                                    \
	}

/* Returns the next request of this kind, and answers the others. */
static struct fake_request take(Client__Request__BodyCase kind) {
	for (;;) {
		struct fake_request request = fake_take(fake);

		if (request.message->body_case == kind)
			return request;
		fake_reply_status(fake, &request, LOCKD_OK);
		fake_request_free(&request);
	}
}

static void answer(Client__Request__BodyCase kind, enum lockd_status status) {
	struct fake_request request = take(kind);

	fake_reply_status(fake, &request, status);
	fake_request_free(&request);
}

static bool file_contains(const char *path, const char *text) {
	FILE *file = fopen(path, "re");
	char line[512];
	bool found = file && fgets(line, sizeof line, file) && strstr(line, text);

	if (file)
		(void)fclose(file);
	return found;
}

/* ---- A blocking call on another thread -------------------------------------------------------------------------- */

enum call { ACQUIRE, ACQUIRE_WITH, RELEASE, CALLS };

static const Client__Request__BodyCase bodies[CALLS] = {CLIENT__REQUEST__BODY_ACQUIRE, CLIENT__REQUEST__BODY_TAKE,
							CLIENT__REQUEST__BODY_RELEASE};

struct caller {
	enum call call;
	pthread_t thread;
	_Atomic pid_t tid;
	enum lockd_status status;
	bool has_read;
};

static thread_local bool has_read;

/* NOLINTBEGIN(*-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp): the names that ld --wrap requires */
ssize_t __real_recv(int fd, void *bytes, size_t n, int flags);
ssize_t __wrap_recv(int fd, void *bytes, size_t n, int flags);

ssize_t __wrap_recv(int fd, void *bytes, size_t n, int flags) {
	ssize_t r = __real_recv(fd, bytes, n, flags);

	has_read = has_read || r > 0;
	return r;
}
/* NOLINTEND(*-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp) */

static void *run_call(void *arg) {
	const struct lockd_with with = {
		.size = sizeof with, .names = (const char *[]){"a"}, .n_names = 1, .wait_ms = LOCKD_FOREVER};
	struct caller *caller = arg;
	struct lockd_grant grant;
	struct lockd_hold *hold;

	caller->tid = gettid();
	if (caller->call == ACQUIRE)
		caller->status = lockd_acquire(session, "a", NULL, LOCKD_FOREVER, LOCKD_FOREVER, &grant);
	else if (caller->call == ACQUIRE_WITH)
		caller->status = lockd_acquire_with(session, &with, LOCKD_FOREVER, &hold);
	else
		caller->status = lockd_release(session, "a", 1, LOCKD_FOREVER);
	caller->has_read = has_read;
	return NULL;
}

/* Returns the call's request. */
static struct fake_request start_call(struct caller *caller, enum call call) {
	*caller = (struct caller){.call = call};
	assert_int_equal(pthread_create(&caller->thread, NULL, run_call, caller), 0);
	return take(bodies[call]);
}

static void join_call(struct caller *caller, enum lockd_status status) {
	assert_int_equal(pthread_join(caller->thread, NULL), 0);
	assert_int_equal(caller->status, status);
}

static bool is_waiting_for_input(const struct caller *caller) {
	char path[64];
	bool has_reader;

	lockd__driver_lock(client);
	has_reader = client->driver->has_reader;
	lockd__driver_unlock(client);
	(void)snprintf(path, sizeof path, "/proc/self/task/%d/stat", caller->tid);
	return has_reader && file_contains(path, ") S ");
}

/* ---- A slow callback -------------------------------------------------------------------------------------------- */

static sem_t may_return;
static atomic_bool in_callback;

static void block_in_callback(void) {
	in_callback = true;
	(void)sem_wait(&may_return);
	in_callback = false;
}

static void slow_done(void *user, enum lockd_status status, const struct lockd_grant *grant) {
	(void)user;
	(void)status;
	(void)grant;
	block_in_callback();
}

static void start_slow_done(void) {
	assert_int_equal(lockd_acquire_async(session, "b", NULL, LOCKD_TRY, slow_done, NULL, NULL), LOCKD_OK);
	answer(CLIENT__REQUEST__BODY_ACQUIRE, LOCKD_HELD);
	AWAIT(in_callback)
}

static void slow_recall(void *user, struct lockd_hold *hold, enum lockd_recall recall) {
	(void)user;
	(void)recall;
	block_in_callback();
	if (strcmp(lockd_hold_name(hold, 0), "b") != 0)
		abort();
	(void)lockd_hold_release_async(hold, 0);
}

static void ignore_hold(void *user, enum lockd_status status, struct lockd_hold *hold) {
	(void)user;
	(void)status;
	(void)hold;
}

/* The lock is already recalled when it is granted. */
static void start_slow_recall(void) {
	const struct lockd_with with = {
		.size = sizeof with, .names = (const char *[]){"b"}, .n_names = 1, .on_recall = slow_recall};
	Client__Reply reply = CLIENT__REPLY__INIT;
	Client__Held held = CLIENT__HELD__INIT, *all = &held;
	Record__Terms terms = RECORD__TERMS__INIT;
	struct fake_request request;

	assert_int_equal(lockd_acquire_with_async(session, &with, ignore_hold, NULL, NULL), LOCKD_OK);
	request = take(CLIENT__REQUEST__BODY_TAKE);
	terms.recalled = true;
	held.name = request.message->take->parts[0]->name;
	held.sequence = request.message->sequence;
	held.token = reply.token = 1;
	held.terms = &terms;
	reply.held = &all;
	reply.n_held = 1;
	fake_reply(fake, &request, &reply);
	fake_request_free(&request);
	AWAIT(in_callback)
}

/* ---- Tests ------------------------------------------------------------------------------------------------------ */

static size_t count_threads(void) {
	glob_t tasks;
	size_t n;

	assert_int_equal(glob("/proc/self/task/*", 0, NULL, &tasks), 0);
	n = tasks.gl_pathc;
	globfree(&tasks);
	return n;
}

static void test_threads__are_one_for_input_and_one_for_callbacks(void **test) {
	size_t before;

	(void)test;
	fake = fake_new(&fake_leader);
	before = count_threads();
	client = fake_client(fake_address(fake));
	assert_int_equal(count_threads(), before + 1);
	session = fake_session(client, 0);
	for (int i = 0; i < 3; i++) {
		start_slow_done();
		assert_int_equal(count_threads(), before + 2);
		(void)sem_post(&may_return);
		AWAIT(!in_callback)
	}
	lockd_close(client);
	AWAIT(count_threads() == before)
	fake_free(fake);
}

static void note_thread(void *user, enum lockd_status status, const struct lockd_grant *grant) {
	struct caller *caller = user;

	(void)status;
	(void)grant;
	caller->has_read = has_read;
	has_read = false;
	caller->tid = gettid();
}

/* The I/O thread reads the reply if it happens to be awake, so most calls must do it, but not all. */
static void test_threads__a_reply_is_read_by_the_thread_that_needs_it(void **test) {
	struct fake_request request;
	struct caller caller;
	int n = 0;

	(void)test;
	begin(&fake_leader, 0);
	for (int i = 0; i < 20; i++) {
		caller = (struct caller){0};
		assert_int_equal(lockd_acquire_async(session, "b", NULL, LOCKD_TRY, note_thread, &caller, NULL),
				 LOCKD_OK);
		answer(CLIENT__REQUEST__BODY_ACQUIRE, LOCKD_HELD);
		AWAIT(caller.tid && is_waiting_for_input(&caller))
		n += caller.has_read;
	}
	assert_in_range(n, 11, 20);

	n = 0;
	for (int i = 0; i < 20; i++) {
		request = start_call(&caller, ACQUIRE);
		AWAIT(is_waiting_for_input(&caller))
		fake_reply_status(fake, &request, LOCKD_HELD);
		fake_request_free(&request);
		join_call(&caller, LOCKD_HELD);
		n += caller.has_read;
	}
	assert_in_range(n, 11, 20);
	end();
}

static void test_threads__a_second_caller_is_served_after_the_reader_leaves(void **test) {
	struct fake_request requests[2];
	struct caller callers[2];

	(void)test;
	begin(&fake_leader, 0);
	for (int first = 0; first < 2; first++) {
		requests[0] = start_call(&callers[0], ACQUIRE);
		AWAIT(is_waiting_for_input(&callers[0]))
		requests[1] = start_call(&callers[1], ACQUIRE);
		for (int i = first; i < first + 2; i++) {
			fake_reply_status(fake, &requests[i % 2], LOCKD_HELD);
			fake_request_free(&requests[i % 2]);
			join_call(&callers[i % 2], LOCKD_HELD);
		}
	}
	end();
}

static void test_threads__a_slow_callback_delays_neither_keep_alives_nor_calls(void **test) {
	struct fake_manner manner = fake_leader;
	Client__Reply renewed = CLIENT__REPLY__INIT;
	struct fake_request request;
	struct caller caller;

	(void)test;
	begin(&manner, 1500);
	start_slow_done();
	request = start_call(&caller, ACQUIRE);
	fake_reply_status(fake, &request, LOCKD_HELD);
	fake_request_free(&request);
	join_call(&caller, LOCKD_HELD);

	manner.takes_keep_alive = true;
	fake_set(fake, &manner);
	renewed.keep_alives = (uint32_t[]){LOCKD_OK};
	renewed.n_keep_alives = 1;
	for (int i = 0; i < 6; i++) { /* longer than the TTL */
		request = take(CLIENT__REQUEST__BODY_KEEP_ALIVE);
		fake_reply(fake, &request, &renewed);
		fake_request_free(&request);
	}
	assert_true(in_callback);
	assert_int_not_equal(lockd_session_get_state(session), LOCKD_EXPIRED);
	(void)sem_post(&may_return);
	end();
}

static void test_threads__closing_ends_blocking_calls(void **test) {
	struct fake_request request;
	struct caller callers[CALLS];

	(void)test;
	for (int closes_session = 0; closes_session < 2; closes_session++) {
		begin(&fake_leader, 0);
		for (enum call call = 0; call < CALLS; call++) {
			request = start_call(&callers[call], call);
			fake_request_free(&request);
		}
		if (closes_session)
			(void)lockd_session_close(session, 0);
		else
			end();
		for (enum call call = 0; call < CALLS; call++)
			join_call(&callers[call], LOCKD_CLOSED);
		if (closes_session)
			end();
	}
}

static void *let_callback_return(void *arg) {
	(void)arg;
	(void)usleep(50 * 1000);
	(void)sem_post(&may_return);
	return NULL;
}

static void test_threads__closing_waits_for_a_running_callback(void **test) {
	void (*const starts[])(void) = {start_slow_done, start_slow_recall};
	pthread_t thread;

	(void)test;
	for (int i = 0; i < 4; i++) {
		begin(&fake_leader, 0);
		starts[i / 2]();
		assert_int_equal(pthread_create(&thread, NULL, let_callback_return, NULL), 0);
		if (i % 2) {
			(void)lockd_session_close(session, 0);
			assert_false(in_callback);
		}
		end();
		assert_false(in_callback);
		assert_int_equal(pthread_join(thread, NULL), 0);
	}
}

int main(void) {
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_threads__are_one_for_input_and_one_for_callbacks),
		cmocka_unit_test(test_threads__a_reply_is_read_by_the_thread_that_needs_it),
		cmocka_unit_test(test_threads__a_second_caller_is_served_after_the_reader_leaves),
		cmocka_unit_test(test_threads__a_slow_callback_delays_neither_keep_alives_nor_calls),
		cmocka_unit_test(test_threads__closing_ends_blocking_calls),
		cmocka_unit_test(test_threads__closing_waits_for_a_running_callback),
	};

	(void)sem_init(&may_return, 0, 0);
	return cmocka_run_group_tests(tests, NULL, NULL);
}

/* SPDX-License-Identifier: Apache-2.0 */
/* Which requests wait for further ones. This program replaces the queue for the interpreter lock, and counts the writes
 * of the calling thread. The I/O thread may send a batch at any time, because its delay is short. */
#include "tests/unit/client/harness/fake.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>
#include <lockd/direct.h>
#include <lockd/hold.h>
#include <lockd/lease.h>
#include <pthread.h>
#include <semaphore.h>
#include <stdatomic.h>
#include <sys/socket.h>
#include <unistd.h>

enum { TOKEN = 7 };

static struct fake *fake;
static struct lockd_client *client;
static struct lockd_session *session;
static thread_local unsigned own_writes;
static _Atomic int64_t send_delay_us;
static thread_local bool wakes_slowly;
static sem_t woken, may_run;

/* NOLINTBEGIN(*-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp): the linker requires these names. */
ssize_t __real_send(int fd, const void *bytes, size_t n, int flags);
ssize_t __wrap_send(int fd, const void *bytes, size_t n, int flags);
int64_t __wrap_lockd__driver_relock_send_delay_us(void);
void __real_lockd__clock_wait(pthread_cond_t *cond, pthread_mutex_t *mutex, int64_t deadline_us);
void __wrap_lockd__clock_wait(pthread_cond_t *cond, pthread_mutex_t *mutex, int64_t deadline_us);

void __wrap_lockd__clock_wait(pthread_cond_t *cond, pthread_mutex_t *mutex, int64_t deadline_us) {
	__real_lockd__clock_wait(cond, mutex, deadline_us);
	if (!wakes_slowly)
		return;
	wakes_slowly = false;
	(void)pthread_mutex_unlock(mutex);
	(void)sem_post(&woken);
	(void)sem_wait(&may_run);
	(void)pthread_mutex_lock(mutex);
}

ssize_t __wrap_send(int fd, const void *bytes, size_t n, int flags) {
	own_writes++;
	return __real_send(fd, bytes, n, flags);
}

int64_t __wrap_lockd__driver_relock_send_delay_us(void) {
	return send_delay_us;
}
/* NOLINTEND(*-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp) */

static int start(void **unused) {
	(void)unused;
	fake = fake_new(&fake_leader);
	client = fake_client(fake_address(fake));
	session = fake_session(client, 600000); /* no keep-alive ends a batch */
	send_delay_us = own_writes = 0;
	return 0;
}

static int halt(void **unused) {
	(void)unused;
	lockd_close(client);
	fake_free(fake);
	return 0;
}

static void ignore_grant(void *user, enum lockd_status status, const struct lockd_grant *grant) {
	(void)user;
	(void)status;
	(void)grant;
}

static void save_hold(void *user, enum lockd_status status, struct lockd_hold *hold) {
	(void)status;
	*(struct lockd_hold * _Atomic *)user = hold;
}

static void acquire_async(void) {
	assert_int_equal(lockd_acquire_async(session, "a", NULL, LOCKD_FOREVER, ignore_grant, NULL, NULL), LOCKD_OK);
}

static void acquire_directly(void) {
	struct lockd_direct call = {.size = sizeof call, .done = ignore_grant};

	assert_int_equal(lockd_direct_acquire(session, "a", NULL, LOCKD_FOREVER, NULL, &call), 1);
}

static void expect_requests(unsigned n, Client__Request__BodyCase kind) {
	while (n-- > 0) {
		struct fake_request request = fake_take_kind(fake, kind);

		fake_request_free(&request);
	}
}

static void test_batching__request_is_sent_at_once_by_default(void **unused) {
	(void)unused;
	acquire_async();
	acquire_directly();
	assert_int_equal(own_writes, 2);
	assert_int_equal(lockd_set_batching(NULL, 1), LOCKD_MISUSE);
}

static void test_batching__batch_is_sent_without_a_further_call(void **unused) {
	(void)unused;
	assert_int_equal(lockd_set_batching(client, 1), LOCKD_OK);
	for (int round = 0; round < 2; round++) {
		for (int i = 0; i < 10; i++)
			acquire_async();
		expect_requests(10, CLIENT__REQUEST__BODY_ACQUIRE);
	}
	assert_int_equal(own_writes, 0);
}

static void test_batching__blocking_call_is_not_delayed(void **unused) {
	(void)unused;
	assert_int_equal(lockd_set_batching(client, 1), LOCKD_OK);
	assert_int_equal(lockd_release(session, "a", TOKEN, 1), LOCKD_DEADLINE);
	assert_int_equal(own_writes, 1);
}

/* The request's delay is so long that only the call can have sent it. */
static void test_batching__disabling_sends_the_batch(void **unused) {
	(void)unused;
	send_delay_us = 999000;
	acquire_directly();
	assert_int_equal(lockd_set_batching(client, 1), LOCKD_OK);
	assert_int_equal(lockd_set_batching(client, 0), LOCKD_OK);
	assert_int_equal(own_writes, 1);
	acquire_async();
	assert_int_equal(own_writes, 2);
}

static void test_batching__backlog_delays_only_direct_calls(void **unused) {
	(void)unused;
	send_delay_us = 8000;
	acquire_directly();
	acquire_directly();
	assert_int_equal(own_writes, 0);
	acquire_async();
	assert_int_equal(own_writes, 1);
	acquire_directly();
	assert_int_equal(own_writes, 1);
	send_delay_us = 0;
	acquire_directly();
	assert_int_equal(own_writes, 2);
	expect_requests(5, CLIENT__REQUEST__BODY_ACQUIRE);
}

static void test_batching__backlog_delays_the_calls_for_a_hold(void **unused) {
	const char *name = "a";
	struct lockd_with with = {.size = sizeof with, .names = &name, .n_names = 1, .wait_ms = LOCKD_FOREVER};
	struct lockd_hold *_Atomic granted = NULL, *hold;
	struct lockd_direct call = {.size = sizeof call, .hold_done = save_hold, .user = (void *)&granted};
	Client__Reply reply = CLIENT__REPLY__INIT;
	Client__Held held = CLIENT__HELD__INIT, *held_list = &held;
	struct fake_request request;

	(void)unused;
	send_delay_us = 8000;
	assert_int_equal(lockd_direct_acquire_with(session, &with, NULL, &call), 1);
	assert_int_equal(own_writes, 0);
	request = fake_take_kind(fake, CLIENT__REQUEST__BODY_TAKE);
	held.name = request.message->take->parts[0]->name;
	reply.token = held.token = TOKEN;
	reply.held = &held_list;
	reply.n_held = 1;
	fake_reply(fake, &request, &reply);
	fake_request_free(&request);
	while (!(hold = granted))
		(void)usleep(1000);
	expect_requests(1, CLIENT__REQUEST__BODY_ATTEND);

	own_writes = 0; /* the reply was one */
	call = (struct lockd_direct){.size = sizeof call, .done = ignore_grant};
	assert_int_equal(lockd_direct_hold_release(&hold, &call), 1);
	assert_int_equal(own_writes, 0);
	expect_requests(1, CLIENT__REQUEST__BODY_GIVE);
}

static void ignore_lease(void *user, enum lockd_status status, const struct lockd_lease *lease) {
	(void)user;
	(void)status;
	(void)lease;
}

static void test_batching__includes_asynchronous_lease_calls(void **unused) {
	(void)unused;
	assert_int_equal(lockd_set_batching(client, 1), LOCKD_OK);
	for (int i = 0; i < 10; i++)
		assert_int_equal(lockd_lease_renew_async(client, "a", TOKEN, LOCKD_FOREVER, ignore_lease, NULL),
				 LOCKD_OK);
	expect_requests(10, CLIENT__REQUEST__BODY_LEASE);
	assert_int_equal(own_writes, 0);
	assert_int_equal(lockd_lease_release(client, "a", TOKEN, 0, 100), LOCKD_DEADLINE);
	assert_int_not_equal(own_writes, 0);
}

static void *release_and_wake_slowly(void *unused) {
	wakes_slowly = true;
	(void)lockd_release(session, "a", TOKEN, LOCKD_FOREVER);
	return unused;
}

static void *release_and_count_writes(void *writes) {
	(void)lockd_release(session, "a", TOKEN, LOCKD_FOREVER);
	*(unsigned *)writes = own_writes;
	return NULL;
}

static void test_batching__only_blocking_calls_wait_for_woken_threads(void **unused) {
	enum { THREADS = 4 };
	struct fake_request requests[THREADS];
	pthread_t threads[THREADS], blocked;
	unsigned direct_writes, immediate_writes, blocked_writes;

	(void)unused;
	(void)sem_init(&woken, 0, 0);
	(void)sem_init(&may_run, 0, 0);
	for (int i = 0; i < THREADS; i++) {
		assert_int_equal(pthread_create(&threads[i], NULL, release_and_wake_slowly, NULL), 0);
		requests[i] = fake_take_kind(fake, CLIENT__REQUEST__BODY_RELEASE);
	}
	for (int i = 0; i < THREADS; i++) {
		fake_reply_status(fake, &requests[i], LOCKD_OK);
		fake_request_free(&requests[i]);
	}
	for (int i = 1; i < THREADS; i++) /* the reader uses no condition variable */
		(void)sem_wait(&woken);

	own_writes = 0;
	acquire_directly();
	expect_requests(1, CLIENT__REQUEST__BODY_ACQUIRE);
	direct_writes = own_writes;

	/* The process could exit after a call that does not wait. */
	assert_int_equal(lockd_lease_release_async(client, "a", TOKEN, 0, LOCKD_FOREVER, ignore_lease, NULL), LOCKD_OK);
	immediate_writes = own_writes;
	expect_requests(1, CLIENT__REQUEST__BODY_LEASE);

	assert_int_equal(pthread_create(&blocked, NULL, release_and_count_writes, &blocked_writes), 0);
	requests[0] = fake_take_kind(fake, CLIENT__REQUEST__BODY_RELEASE);
	fake_reply_status(fake, &requests[0], LOCKD_OK);
	fake_request_free(&requests[0]);
	assert_int_equal(pthread_join(blocked, NULL), 0);
	for (int i = 0; i < THREADS; i++)
		(void)sem_post(&may_run);
	for (int i = 0; i < THREADS; i++)
		assert_int_equal(pthread_join(threads[i], NULL), 0);
	assert_int_equal(direct_writes, 0);
	assert_int_equal(immediate_writes, 1);
	assert_int_equal(blocked_writes, 0);

	own_writes = 0;
	assert_int_equal(lockd_release(session, "a", TOKEN, 100), LOCKD_DEADLINE);
	assert_int_not_equal(own_writes, 0);
}

int main(void) {
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup_teardown(test_batching__request_is_sent_at_once_by_default, start, halt),
		cmocka_unit_test_setup_teardown(test_batching__batch_is_sent_without_a_further_call, start, halt),
		cmocka_unit_test_setup_teardown(test_batching__blocking_call_is_not_delayed, start, halt),
		cmocka_unit_test_setup_teardown(test_batching__disabling_sends_the_batch, start, halt),
		cmocka_unit_test_setup_teardown(test_batching__backlog_delays_only_direct_calls, start, halt),
		cmocka_unit_test_setup_teardown(test_batching__backlog_delays_the_calls_for_a_hold, start, halt),
		cmocka_unit_test_setup_teardown(test_batching__includes_asynchronous_lease_calls, start, halt),
		cmocka_unit_test_setup_teardown(test_batching__only_blocking_calls_wait_for_woken_threads, start, halt),
	};

	fake_takes_attend = true;
	return cmocka_run_group_tests(tests, NULL, NULL);
}

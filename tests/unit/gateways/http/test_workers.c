/* SPDX-License-Identifier: Apache-2.0 */
/* How users share the threads of a pool. */
#include "gateways/http/base/usage.h"
#include "gateways/http/base/workers.h"

#include <semaphore.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <time.h>

#include <cmocka.h>

enum { THREADS = 8, JOBS = 30, PATIENCE_S = 30 };

static sem_t started, may_end;

static void block(void *arg) {
	(void)arg;
	(void)sem_post(&started);
	(void)sem_wait(&may_end);
}

static void await_start(void) {
	assert_int_equal(sem_timedwait(&started, &(struct timespec){.tv_sec = time(NULL) + PATIENCE_S}), 0);
}

static void test_workers__let_a_small_user_overtake(void **state) {
	static struct user large, small;
	struct workers *workers = workers_new(THREADS);

	(void)state;
	assert_int_equal(sem_init(&started, 0, 0), 0);
	assert_int_equal(sem_init(&may_end, 0, 0), 0);
	for (int i = 0; i < JOBS; i++)
		assert_true(workers_submit(workers, &large, block, NULL));
	for (int i = 0; i < THREADS; i++)
		await_start();

	assert_true(workers_submit(workers, &small, block, NULL));
	await_start();
	assert_int_equal(large.used[USAGE_WORKERS], THREADS);
	assert_int_equal(small.used[USAGE_WORKERS], 1);

	for (int i = 0; i <= JOBS; i++)
		(void)sem_post(&may_end);
	workers_free(workers);
	assert_int_equal(large.refs + small.refs, 0);
}

int main(void) {
	const struct CMUnitTest tests[] = {cmocka_unit_test(test_workers__let_a_small_user_overtake)};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

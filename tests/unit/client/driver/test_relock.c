/* SPDX-License-Identifier: Apache-2.0 */
/* The queue for the interpreter lock, with real threads and a virtual clock. */
#include "client-lib/src/driver/relock.h"

#include "client-lib/src/base/clock.h"
#include "client-lib/src/base/driver.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>
#include <pthread.h>
#include <semaphore.h>
#include <signal.h>
#include <stdatomic.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

enum { THREADS = 64, FEW = 16, RAISED_LIMIT = 32, DELAY_US_PER_THREAD = 80, BACKLOG_MIN = 8, MS = 1000 };

struct caller {
	pthread_t thread;
	sem_t may_return;
	atomic_bool has_entered;
	bool has_ended;
};

static struct caller callers[THREADS];
static unsigned n_started, n_ended;
static _Atomic int64_t now_us = 1000000000;

int64_t lockd__clock_us(void) {
	return now_us;
}

uint64_t lockd__clock_wall_ms(void) {
	struct timespec now;

	(void)clock_gettime(CLOCK_REALTIME, &now);
	return (uint64_t)now.tv_sec * 1000 + (uint64_t)now.tv_nsec / 1000000;
}

int lockd__driver_defer_cancellation(void) {
	return 0;
}

void lockd__driver_restore_cancellation(int state) {
	(void)state;
}

static void relock(void *state) {
	struct caller *caller = state;

	caller->has_entered = true;
	while (sem_wait(&caller->may_return) != 0)
		continue;
}

static void *call(void *caller) {
	lockd__driver_relock(relock, caller);
	return NULL;
}

/* The time limit of the test ends these waits if the queue is faulty. */
static void await_entry(unsigned i) {
	while (!callers[i].has_entered)
		(void)usleep(MS);
}

/* Starts the threads one by one, so that they queue in this order. */
static void start_until(unsigned n) {
	for (; n_started < n; n_started++) {
		struct caller *caller = &callers[n_started];
		int64_t backlog = n_started + 1 - n_ended;

		assert_int_equal(sem_init(&caller->may_return, 0, 0), 0);
		assert_int_equal(pthread_create(&caller->thread, NULL, call, caller), 0);
		if (backlog <= FEW)
			await_entry(n_started);
		while (backlog >= BACKLOG_MIN && lockd__driver_relock_send_delay_us() != backlog * DELAY_US_PER_THREAD)
			(void)usleep(MS);
	}
}

static void end_turn(unsigned i, int64_t after_us) {
	await_entry(i);
	now_us += after_us;
	assert_int_equal(sem_post(&callers[i].may_return), 0);
	assert_int_equal(pthread_join(callers[i].thread, NULL), 0);
	callers[i].has_ended = true;
	n_ended++;
}

static void end_turns(unsigned n, int64_t each_us) {
	while (n-- > 0)
		end_turn(n_ended, each_us);
}

/* Exactly the first `n` threads that have not ended are in relock(). */
static void assert_admitted(unsigned n) {
	for (unsigned i = n_ended; i < n_ended + n; i++)
		await_entry(i);
	(void)usleep(20 * MS);
	for (unsigned i = n_ended + n; i < n_started; i++)
		assert_false(callers[i].has_entered);
}

static int reset(void **unused) {
	(void)unused;
	for (unsigned i = 0; i < n_started; i++)
		(void)sem_post(&callers[i].may_return);
	for (unsigned i = 0; i < n_started; i++) {
		if (!callers[i].has_ended)
			(void)pthread_join(callers[i].thread, NULL);
		callers[i].has_entered = callers[i].has_ended = false;
	}
	n_started = n_ended = 0;
	lockd__relock_forget_all();
	return 0;
}

static void return_at_once(void *turn_us) {
	now_us += *(int64_t *)turn_us;
}

static void take_turns(unsigned n, int64_t turn_us) {
	while (n-- > 0)
		lockd__driver_relock(return_at_once, &turn_us);
}

/* A turn has just ended, so the queue sees no stall while the virtual clock stands still. */
static int begin(void **unused) {
	(void)unused;
	take_turns(1, 0);
	return 0;
}

/* Starts all threads without letting time pass, and leaves those that were queued. */
static void assert_limit(unsigned limit) {
	start_until(THREADS);
	end_turns(FEW, 0);
	assert_admitted(limit);
}

static void test_relock__few_threads_are_all_admitted_and_send_at_once(void **unused) {
	(void)unused;
	start_until(BACKLOG_MIN - 1);
	assert_int_equal(lockd__driver_relock_send_delay_us(), 0);
	start_until(FEW + 1);
	assert_admitted(FEW);
	end_turns(1, 0);
	assert_admitted(FEW);
}

static void test_relock__many_threads_are_admitted_singly_and_in_order(void **unused) {
	(void)unused;
	assert_limit(1);
	end_turns(20, 100);
	assert_admitted(1);
}

static void test_relock__slow_turns_raise_the_limit(void **unused) {
	(void)unused;
	take_turns(4, 5 * (int64_t)MS);
	assert_limit(RAISED_LIMIT);
}

static void test_relock__preemptions_do_not_raise_the_limit(void **unused) {
	(void)unused;
	for (int i = 0; i < 5; i++) {
		take_turns(3, 5 * (int64_t)MS);
		take_turns(1, 100);
	}
	assert_limit(1);
}

static void test_relock__limit_stays_raised_while_a_thread_computes(void **unused) {
	(void)unused;
	take_turns(4, 5 * (int64_t)MS);
	for (int i = 0; i < 100; i++) {
		take_turns(1, 5 * (int64_t)MS);
		take_turns(30, 100);
	}
	assert_limit(RAISED_LIMIT);
}

/* The other thread keeps the interpreter lock for 1 ms each time. */
static void raise_twice(unsigned calm_turns) {
	take_turns(4, MS);
	now_us += 50 * (int64_t)MS;
	take_turns(calm_turns, 100);
	take_turns(4, MS);
	now_us += 50 * (int64_t)MS;
}

static void test_relock__repeated_raise_lasts_longer(void **unused) {
	(void)unused;
	raise_twice(0);
	assert_limit(RAISED_LIMIT);
}

static void test_relock__limit_falls_again(void **unused) {
	(void)unused;
	raise_twice(1000);
	assert_limit(1);
}

static void test_relock__only_a_stall_ends_a_long_wait(void **unused) {
	(void)unused;
	assert_limit(1);
	(void)usleep(250 * MS);
	assert_admitted(1);
	now_us += 100 * (int64_t)MS;
	assert_admitted(THREADS - FEW);
}

static void ignore_signal(int number) {
	(void)number;
}

static void test_relock__signal_ends_the_wait(void **unused) {
	(void)unused;
	assert_int_equal(sigaction(SIGUSR1, &(struct sigaction){.sa_handler = ignore_signal}, NULL), 0);
	assert_limit(1);
	while (!callers[THREADS - 1].has_entered) {
		assert_int_equal(pthread_kill(callers[THREADS - 1].thread, SIGUSR1), 0);
		(void)usleep(MS);
	}
	assert_false(callers[THREADS - 2].has_entered);
}

/* The clock stands still, so the child would wait for ever behind its parent's threads. */
static void test_relock__child_of_a_fork_does_not_wait(void **unused) {
	int status;
	pid_t child;

	(void)unused;
	assert_limit(1);
	child = fork();
	if (child == 0) {
		(void)alarm(60);
		lockd__relock_forget_all();
		take_turns(1, 0);
		_exit(lockd__driver_relock_send_delay_us() != 0);
	}
	assert_int_equal(waitpid(child, &status, 0), child);
	assert_int_equal(status, 0);
}

int main(void) {
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup_teardown(test_relock__few_threads_are_all_admitted_and_send_at_once, begin,
						reset),
		cmocka_unit_test_setup_teardown(test_relock__many_threads_are_admitted_singly_and_in_order, begin,
						reset),
		cmocka_unit_test_setup_teardown(test_relock__slow_turns_raise_the_limit, begin, reset),
		cmocka_unit_test_setup_teardown(test_relock__preemptions_do_not_raise_the_limit, begin, reset),
		cmocka_unit_test_setup_teardown(test_relock__limit_stays_raised_while_a_thread_computes, begin, reset),
		cmocka_unit_test_setup_teardown(test_relock__repeated_raise_lasts_longer, begin, reset),
		cmocka_unit_test_setup_teardown(test_relock__limit_falls_again, begin, reset),
		cmocka_unit_test_setup_teardown(test_relock__only_a_stall_ends_a_long_wait, begin, reset),
		cmocka_unit_test_setup_teardown(test_relock__signal_ends_the_wait, begin, reset),
		cmocka_unit_test_setup_teardown(test_relock__child_of_a_fork_does_not_wait, begin, reset),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

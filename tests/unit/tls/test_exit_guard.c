/* SPDX-License-Identifier: Apache-2.0 */
/* Tests processes that exit or fork while their other threads are using TLS. */
#include "certificate_generator.h"

#include <pthread.h>
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cmocka.h>

enum { THREADS = 2, LEAVERS = 40, FORKS = 40 };

static struct tls_identity *node, *user;
static atomic_int rounds;

#ifdef __SANITIZE_ADDRESS__
/* The tests abandon threads in the middle of a TLS exchange, so the memory of those threads is never freed. */
__attribute__((visibility("default"))) int __lsan_is_turned_off(void);
int __lsan_is_turned_off(void) {
	return 1;
}
#endif

static void carry(struct tls *from, struct tls *to, const void *plain, size_t n) {
	struct buffer wire = {0}, arrived = {0};

	if (tls_send(from, plain, n, &wire) == 0)
		(void)tls_receive(to, wire.bytes, wire.n, &arrived);
	free(wire.bytes);
	free(arrived.bytes);
}

static bool converse(void) {
	struct tls *caller = tls_dial(user, "n1:1"), *called = tls_accept(node, TLS_ANY_CALLER);
	bool ready = false;

	if (caller && called) {
		for (int i = 0; i < 3; i++) {
			carry(caller, called, NULL, 0);
			carry(called, caller, NULL, 0);
		}
		ready = tls_is_ready(caller) && tls_is_ready(called);
		for (int i = 0; i < 50 && ready && tls_is_ready(caller); i++)
			carry(caller, called, "frame", 5);
	}
	tls_free(caller);
	tls_free(called);
	return ready;
}

static void *converse_for_ever(void *none) {
	(void)none;
	for (;;) {
		converse();
		atomic_fetch_add(&rounds, 1);
	}
	return NULL;
}

static void start_threads(void) {
	for (int i = 0; i < THREADS; i++) {
		pthread_t thread;

		assert_int_equal(pthread_create(&thread, NULL, converse_for_ever, NULL), 0);
		pthread_detach(thread);
	}
	while (atomic_load(&rounds) < 3)
		sched_yield();
}

static int wait_for(pid_t child) {
	int status;

	assert_int_equal(waitpid(child, &status, 0), child);
	return status;
}

static void test_exit_guard__exits_while_others_talk(void **state) {
	(void)state;
	for (int i = 0; i < LEAVERS; i++) {
		pid_t child = fork();

		if (child == 0) {
			alarm(20);
			start_threads();
			exit(0);
		}
		assert_int_equal(wait_for(child), 0);
	}
}

static void test_exit_guard__forks_while_others_talk(void **state) {
	pid_t crowd;

	(void)state;
#ifdef __SANITIZE_ADDRESS__
	print_message("skipped: the sanitizers do not support fork() while other threads are running\n");
	skip();
#endif
	crowd = fork();
	if (crowd == 0) {
		alarm(60);
		start_threads();
		for (int i = 0; i < FORKS; i++) {
			pid_t child = fork();

			if (child == 0) {
				alarm(20);
				exit(converse() ? 0 : 1);
			}
			if (wait_for(child) != 0)
				_exit(1);
		}
		_exit(0);
	}
	assert_int_equal(wait_for(crowd), 0);
}

int main(void) {
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_exit_guard__exits_while_others_talk),
		cmocka_unit_test(test_exit_guard__forks_while_others_talk),
	};
	const struct certificate *authority;
	int failed;

#ifdef __SANITIZE_THREAD__
	print_message("skipped: TSan does not notice that the guard resets its lock after fork()\n");
	return 77;
#endif
	certificates_begin();
	authority = certificate_make(&(struct certificate_spec){.name = "ca"}, NULL);
	node = identity_of(
		TLS_NODE,
		certificate_make(&(struct certificate_spec){.name = "n1", .names = "DNS:n1", .use = NODE_KEY_USAGE},
				 authority),
		authority, NULL);
	user = identity_of(
		TLS_USER,
		certificate_make(&(struct certificate_spec){.name = "alice", .use = USER_KEY_USAGE}, authority),
		authority, NULL);
	failed = cmocka_run_group_tests(tests, NULL, NULL);
	tls_identity_free(node);
	tls_identity_free(user);
	certificates_end();
	return failed;
}

/* SPDX-License-Identifier: Apache-2.0 */
/* Tests the rules of lockd(3) for thread cancellation, POSIX signals, fork and exit against a real cluster.
 *
 *   process_rules                      tests cancellation, signals and fork
 *   process_rules exit NAME [openssl]  acquires NAME and closes its session in an exit handler. With "openssl", the
 *                                      program initialises OpenSSL first.
 *   process_rules nowait NAME [openssl]
 *                                      releases NAME without waiting, and exits with an open client
 *   process_rules fork NAME [openssl]  forks while the threads of a client with TLS are ending */
#include "tests/integration/library/lock_probe.h"

#include <dlfcn.h>
#include <lockd/admin.h>
#include <lockd/lease.h>
#include <poll.h>
#include <pthread.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>

enum { RACES = 300 };

/* TSan no longer sees the mutex operations of a thread that was cancelled in epoll_wait(). */
#ifdef __SANITIZE_THREAD__
enum { CANCELS_WAITS = 0 };
#else
enum { CANCELS_WAITS = 1 };
#endif

/* The sanitizers do not support fork() while other threads allocate memory. */
#if defined __SANITIZE_ADDRESS__ || defined __SANITIZE_THREAD__
enum { FORKS_WITH_THREADS = 0 };
#else
enum { FORKS_WITH_THREADS = 1 };
#endif

static struct lockd_client *client;
static struct lockd_session *session;
static const char *const name = "contended";
static atomic_int progress;

static pthread_t start(void *(*run)(void *), void *arg) {
	pthread_t thread;

	CHECK(pthread_create(&thread, NULL, run, arg) == 0);
	return thread;
}

/* Returns whether the thread ended by cancellation. */
static int cancel(pthread_t thread) {
	void *result;

	(void)pthread_cancel(thread); /* the thread may have ended */
	CHECK(pthread_join(thread, &result) == 0);
	return result == PTHREAD_CANCELED;
}

/* ---- Cancellation points ---------------------------------------------------------------------------------------- */

static int sleep_for_ever(void *user, struct lockd_hold *hold) {
	(void)user;
	(void)hold;
	progress++;
	return pause();
}

static void *call_acquire(void *unused) {
	struct lockd_grant grant;

	OK(lockd_acquire(session, name, NULL, LOCKD_FOREVER, LOCKD_FOREVER, &grant));
	OK(lockd_release(session, name, grant.token, PATIENCE_MS));
	return unused;
}

static void *call_acquire_with(void *unused) {
	const char *const names[] = {"before", name};
	const struct lockd_with with = {.size = sizeof with, .names = names, .n_names = 2, .wait_ms = LOCKD_FOREVER};
	struct lockd_hold *hold;

	OK(lockd_acquire_with(session, &with, LOCKD_FOREVER, &hold));
	OK(lockd_hold_release(hold, 0, PATIENCE_MS));
	return unused;
}

static void *call_lease_acquire(void *unused) {
	const struct lockd_lease_request request = {
		.size = sizeof request, .name = name, .ttl_ms = LONG_TTL_MS, .wait_ms = LOCKD_FOREVER};
	struct lockd_lease lease;

	OK(lockd_lease_acquire(client, &request, LOCKD_FOREVER, &lease));
	OK(lockd_lease_release(client, name, lease.token, 0, PATIENCE_MS));
	return unused;
}

static void *call_run(void *unused) {
	const struct lockd_run_options options = {.size = sizeof options, .ttl_ms = LONG_TTL_MS};

	(void)lockd_run(client, name, LOCKD_FOREVER, &options, sleep_for_ever, NULL);
	return unused;
}

static void *(*const acquires[])(void *) = {call_acquire, call_acquire_with, call_lease_acquire, call_run};
enum { KINDS = sizeof acquires / sizeof *acquires };

static void expect_free(void) {
	AWAIT(count_waiters(client, name) == -1);
	AWAIT(count_waiters(client, "before") == -1);
}

/* The first waiter reads the sockets, and the second sleeps on a condition variable. */
static void test_cancelled_waiters_leave_the_queue(void) {
	struct lockd_client *other;
	struct lockd_session *holder;

	OK(lockd_open(NULL, &other));
	holder = open_session(other);
	for (int kind = 0; kind < KINDS; kind++) {
		struct lockd_hold *hold = acquire(holder, name, 0);
		pthread_t reader = start(call_acquire, NULL), sleeper;

		AWAIT(count_waiters(other, name) == 1);
		for (int i = 0; i < 2; i++) {
			sleeper = start(acquires[kind], NULL);
			AWAIT(count_waiters(other, name) == 2 - i);
			CHECK(cancel(sleeper));
			CHECK(i > 0 || cancel(reader));
			AWAIT(count_waiters(other, name) == 0);
		}
		OK(lockd_hold_release(hold, 0, PATIENCE_MS));
		expect_free();
	}
	OK(lockd_session_close(holder, PATIENCE_MS));
	lockd_close(other);
}

/* Some cancellations coincide with the grant, and some fall into the release, which completes. */
static void test_cancellation_at_any_time_leaves_no_lock(void) {
	for (int i = 0; i < RACES; i++) {
		pthread_t thread = start(acquires[i % KINDS], NULL);

		(void)usleep((useconds_t)(i * 37 % 3000));
		(void)cancel(thread);
		expect_free();
	}
}

static void test_cancelled_function_releases_the_lock(void) {
	pthread_t thread;

	progress = 0;
	thread = start(call_run, NULL);
	AWAIT(progress == 1);
	CHECK(cancel(thread));
	expect_free();
}

static void *call_hold_wait(void *hold) {
	progress++;
	CHECK(lockd_hold_wait(hold, LOCKD_FOREVER) == LOCKD_SIGNAL_NONE);
	return NULL;
}

static void test_cancelled_wait_keeps_the_hold(void) {
	struct lockd_hold *hold = acquire(session, name, 0);

	CHECK(cancel(start(call_hold_wait, hold)));
	CHECK(lockd_hold_signal(hold) == LOCKD_SIGNAL_NONE);
	OK(lockd_hold_release(hold, 0, PATIENCE_MS));
}

static void *call_session_open(void *own_client) {
	struct lockd_session *never;

	(void)lockd_session_open(own_client, NULL, LOCKD_FOREVER, &never);
	return NULL;
}

static void *call_lead(void *own_client) {
	(void)lockd_lead(own_client, name, NULL, sleep_for_ever, NULL);
	return NULL;
}

static void test_cancellation_in_an_outage(void) {
	struct lockd_client *cut_off;

	OK(lockd_open(&(struct lockd_options){.endpoints = getenv("MISSING_SOCKET")}, &cut_off));
	CHECK(cancel(start(call_session_open, cut_off)));
	CHECK(cancel(start(call_lead, cut_off)));
	lockd_close(cut_off);
}

/* ---- Deferred cancellation -------------------------------------------------------------------------------------- */

static void on_opened(void *user, enum lockd_status status, struct lockd_session *opened) {
	OK(status);
	pthread_testcancel();
	*(struct lockd_session **)user = opened;
}

static int on_backup(void *user, const struct lockd_backup_part *part) {
	(void)user;
	(void)part;
	pthread_testcancel();
	return 0;
}

static void *call_with_pending_cancellation(void *unused) {
	struct lockd_session *opened = NULL;
	struct lockd_backup_info info;
	struct lockd_client *own;
	struct lockd_hold *hold = acquire(session, name, 0);
	int fd;

	CHECK(pthread_cancel(pthread_self()) == 0);
	OK(lockd_hold_fd(hold, &fd));
	OK(lockd_hold_set_value(hold, NULL, "value", PATIENCE_MS));
	OK(lockd_hold_release(hold, 0, PATIENCE_MS));
	OK(lockd_open(NULL, &own));
	OK(lockd_poll_fd(own, &fd));
	OK(lockd_session_open_async(own, NULL, on_opened, &opened));
	while (!opened) {
		CHECK(count_waiters(own, name) == -1);
		OK(lockd_dispatch(own));
	}
	OK(lockd_backup(own, 0, on_backup, NULL, PATIENCE_MS, &info));
	OK(lockd_session_close(opened, PATIENCE_MS));
	lockd_close(own);
	progress++;
	pthread_testcancel();
	return unused;
}

static void test_other_calls_complete(void) {
	void *result;

	progress = 0;
	CHECK(pthread_join(start(call_with_pending_cancellation, NULL), &result) == 0);
	CHECK(result == PTHREAD_CANCELED);
	CHECK(progress == 1);
}

/* ---- Signals, fork and exit ------------------------------------------------------------------------------------- */

static void count_signal(int number) {
	(void)number;
	progress++;
}

static void test_signal_handler_does_not_interrupt(void) {
	struct lockd_hold *hold = acquire(session, name, 0);
	pthread_t thread = start(call_acquire, NULL);

	CHECK(sigaction(SIGUSR1, &(struct sigaction){.sa_handler = count_signal}, NULL) == 0);
	AWAIT(count_waiters(client, name) == 1);
	progress = 0;
	AWAIT(pthread_kill(thread, SIGUSR1) == 0 && progress >= 20);
	CHECK(count_waiters(client, name) == 1);
	OK(lockd_hold_release(hold, 0, PATIENCE_MS));
	CHECK(pthread_join(thread, NULL) == 0);
}

static int fork_under_lock(void *user, struct lockd_hold *hold) {
	pid_t *child = user;
	int status;

	*child = fork();
	if (*child == 0) {
		CHECK(lockd_hold_signal(hold) == LOCKD_SIGNAL_LOST);
		CHECK(lockd_hold_wait(hold, LOCKD_FOREVER) == LOCKD_SIGNAL_LOST);
		CHECK(lockd_hold_remaining_ms(hold) == 0);
		return 0;
	}
	CHECK(waitpid(*child, &status, 0) == *child);
	CHECK(status == 0);
	CHECK(lockd_hold_signal(hold) == LOCKD_SIGNAL_NONE);
	CHECK(count_waiters(client, name) == 0);
	return 0;
}

static void test_child_leaves_the_lock_to_its_parent(void) {
	static struct lockd_canceller canceller;
	const struct lockd_run_options options = {.size = sizeof options, .canceller = &canceller};
	pid_t child = -1;
	int result = lockd_run(client, name, LOCKD_FOREVER, &options, fork_under_lock, &child);

	if (child == 0) {
		lockd_run_cancel(&canceller);
		lockd_close(client);
		_exit(result != LOCKD_FORKED);
	}
	OK(result);
}

static void close_all(void) {
	OK(lockd_session_close(session, PATIENCE_MS));
	lockd_close(client);
}

static void initialise_openssl(void) {
	void *library = dlopen("libssl.so.3", RTLD_NOW);
	int (*initialise)(uint64_t, const void *) =
		library ? (int (*)(uint64_t, const void *))dlsym(library, "OPENSSL_init_ssl") : NULL;

	CHECK(initialise && initialise(0, NULL) == 1);
}

/* The library delays the output of a release only in a loop of acquires and releases. */
static void release_in_a_loop(const char *lock) {
	for (int i = 0; i < 20; i++) {
		struct lockd_hold *hold = acquire(session, lock, 0);

		OK(lockd_hold_set_release_mode(hold, LOCKD_RELEASE_NOWAIT));
		OK(lockd_hold_release(hold, 0, PATIENCE_MS));
	}
}

static atomic_bool closing, closed;

/* OpenSSL holds a global lock while it frees the state of a thread. */
static void free_slowly(void *memory, const char *, int) {
	if (closing)
		usleep(1000);
	free(memory);
}

static void *use_and_close(void *lock) {
	OK(lockd_open(NULL, &client));
	session = open_session(client);
	(void)acquire(session, lock, 0);
	closing = true;
	close_all();
	return NULL;
}

static void *fork_until_closed(void *library) {
	void (*take_global_lock)(void) = (void (*)(void))dlsym(library, "OPENSSL_thread_stop");
	int status;

	while (!closing)
		usleep(1000);
	while (!closed) {
		if (fork() == 0) {
			alarm(20);
			take_global_lock();
			_exit(0);
		}
		CHECK(wait(&status) > 0 && status == 0);
	}
	return NULL;
}

/* The library also protects the end of a program's thread, unless the program has initialised OpenSSL. */
static void test_fork_while_threads_end(char *lock, bool initialises_openssl) {
	void *library = dlopen("libssl.so.3", RTLD_NOW);
	int (*set_allocator)(void *, void *, void (*)(void *, const char *, int)) =
		library ? (typeof(set_allocator))dlsym(library, "CRYPTO_set_mem_functions") : NULL;
	pthread_t forker;

	CHECK(set_allocator && set_allocator(NULL, NULL, free_slowly) == 1);
	forker = start(fork_until_closed, library);
	if (initialises_openssl) {
		initialise_openssl();
		(void)use_and_close(lock);
	} else {
		CHECK(pthread_join(start(use_and_close, lock), NULL) == 0);
	}
	closed = true;
	CHECK(pthread_join(forker, NULL) == 0);
	closing = false;
}

int main(int argc, char **argv) {
	bool nowait = argc > 2 && strcmp(argv[1], "nowait") == 0;

	if (argc > 2 && strcmp(argv[1], "fork") == 0) {
		if (FORKS_WITH_THREADS)
			test_fork_while_threads_end(argv[2], argc > 3);
		return 0;
	}
	if (argc > 3)
		initialise_openssl();
	CHECK(nowait || atexit(close_all) == 0);
	OK(lockd_open(NULL, &client));
	session = open_session(client);
	if (nowait) {
		release_in_a_loop(argv[2]);
		return 0;
	}
	if (argc > 2) {
		(void)acquire(session, argv[2], 0);
		return 0;
	}
	if (CANCELS_WAITS) {
		test_cancelled_waiters_leave_the_queue();
		test_cancellation_at_any_time_leaves_no_lock();
		test_cancelled_function_releases_the_lock();
		test_cancelled_wait_keeps_the_hold();
		test_cancellation_in_an_outage();
	}
	test_other_calls_complete();
	test_signal_handler_does_not_interrupt();
	test_child_leaves_the_lock_to_its_parent();
	return 0;
}

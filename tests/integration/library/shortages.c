/* SPDX-License-Identifier: Apache-2.0 */
/* shortages NODE_PID STRIDE tls|plain: a holder whose process lacks memory, threads or descriptors, or is blocked in a
 * callback, keeps its lease or gets the signal. A shortage begins at every STRIDE-th allocation of a reconnection. */
#include "tests/integration/harness/expect.h"

#include <dlfcn.h>
#include <errno.h>
#include <fnmatch.h>
#include <limits.h>
#include <lockd/admin.h>
#include <poll.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <sys/wait.h>

enum { SHORT_TTL_MS = 3000, LONG_TTL_MS = 600000, FDS_MAX = 64 };

static atomic_long allocations_left = LONG_MAX; /* negative: the number of failures */
static atomic_int skipped_s;
static _Thread_local bool has_memory;
static atomic_bool no_threads, no_tls_memory, is_blocked, is_told;
static struct lockd_client *client;
static struct lockd_session *session;
static char name[32];
static pid_t node;
static long stride;

/* ---- Shortages -------------------------------------------------------------------------------------------------- */

static bool fails(void) {
	if (has_memory || allocations_left-- > 0)
		return false;
	errno = ENOMEM;
	return true;
}

/* NOLINTBEGIN(*-reserved-identifier,readability-inconsistent-declaration-parameter-name) */
extern void *__libc_malloc(size_t bytes);
extern void *__libc_calloc(size_t n, size_t bytes);
extern void *__libc_realloc(void *p, size_t bytes);

#pragma GCC visibility push(default)

void *malloc(size_t bytes) {
	Dl_info caller;

	if (no_tls_memory && dladdr(__builtin_return_address(0), &caller) &&
	    (strstr(caller.dli_fname, "liblockd-tls") || strstr(caller.dli_fname, "libcrypto")))
		return NULL;
	return fails() ? NULL : __libc_malloc(bytes);
}

void *calloc(size_t n, size_t bytes) {
	return fails() ? NULL : __libc_calloc(n, bytes);
}

void *realloc(void *p, size_t bytes) {
	return fails() ? NULL : __libc_realloc(p, bytes);
}

int pthread_create(pthread_t *thread, const pthread_attr_t *attributes, void *(*run)(void *), void *arg) {
	__typeof__(pthread_create) *create = (__typeof__(pthread_create) *)dlsym(RTLD_NEXT, "pthread_create");

	return no_threads ? EAGAIN : create(thread, attributes, run, arg);
}

int clock_gettime(clockid_t id, struct timespec *time) {
	const int r = (int)syscall(SYS_clock_gettime, id, time);

	time->tv_sec += id == CLOCK_BOOTTIME ? skipped_s : 0;
	return r;
}

#pragma GCC visibility pop
/* NOLINTEND(*-reserved-identifier,readability-inconsistent-declaration-parameter-name) */

static void limit_descriptors(rlim_t n) {
	CHECK(setrlimit(RLIMIT_NOFILE, &(struct rlimit){n, FDS_MAX}) == 0);
}

static void break_connections(void) {
	for (int fd = STDERR_FILENO + 1; fd < FDS_MAX; fd++)
		(void)shutdown(fd, SHUT_RDWR);
}

static void block(void *user, enum lockd_status status, const struct lockd_grant *grant) {
	(void)user, (void)status, (void)grant;
	is_blocked = true;
	for (;;)
		(void)pause();
}

/* ---- Steps ------------------------------------------------------------------------------------------------------ */

static void on_state(void *user, struct lockd_session *changed, enum lockd_session_state state) {
	(void)user, (void)changed;
	if (state == LOCKD_EXPIRED)
		is_told = true;
}

static void on_recall(void *user, const char *recalled, uint64_t token, enum lockd_recall recall) {
	(void)user, (void)recalled, (void)token;
	if (recall == LOCKD_TAKEN)
		is_told = true;
}

static enum lockd_status open_session(uint32_t ttl_ms) {
	return lockd_session_open(client, &(struct lockd_session_options){.ttl_ms = ttl_ms, .on_state = on_state},
				  PATIENCE_MS, &session);
}

static struct lockd_hold *acquire(uint32_t ttl_ms) {
	const struct lockd_with with = {
		.size = sizeof with, .names = (const char *[]){name}, .n_names = 1, .wait_ms = LOCKD_FOREVER};
	struct lockd_hold *hold;

	OK(open_session(ttl_ms));
	OK(lockd_acquire_with(session, &with, PATIENCE_MS, &hold));
	return hold;
}

static int descriptor_of(struct lockd_hold *hold) {
	int fd;

	OK(lockd_hold_fd(hold, &fd));
	return fd;
}

/* The descriptor comes first, because asking for the signal also updates it. */
static void await_loss(struct lockd_hold *hold, int fd) {
	CHECK(poll(&(struct pollfd){.fd = fd, .events = POLLIN}, 1, PATIENCE_MS) == 1);
	CHECK(lockd_hold_wait(hold, 0) == LOCKD_SIGNAL_LOST);
}

static bool is_renewed(int64_t *left_ms) {
	const int64_t before_ms = *left_ms;

	*left_ms = lockd_session_remaining_ms(session);
	return *left_ms > before_ms;
}

/* Reads the clock first, so that the result is never too late. */
static int64_t lease_end_ms(void) {
	const int64_t now_ms = now_us() / 1000;

	return now_ms + lockd_session_remaining_ms(session);
}

static void block_a_callback(void) {
	OK(lockd_release_async(session, "other", 1, block, NULL, NULL));
	AWAIT(is_blocked);
}

/* ---- Tests ------------------------------------------------------------------------------------------------------ */

static void session_needs_a_thread(void) {
	no_threads = true;
	EXPECT(open_session(LONG_TTL_MS), LOCKD_NO_MEMORY);
	no_threads = false;
	OK(open_session(LONG_TTL_MS));
}

static void blocked_callback_delays_no_renewal(void) {
	int64_t left_ms = 0;

	(void)acquire(0);
	no_threads = true;
	block_a_callback();
	for (int i = 0; i < 3; i++)
		AWAIT(is_renewed(&left_ms));
}

static void blocked_callback_delays_no_signal(void) {
	struct lockd_hold *hold = acquire(SHORT_TTL_MS);
	const int fd = descriptor_of(hold);

	no_threads = true;
	block_a_callback();
	freeze(node);
	await_loss(hold, fd);
}

static void lose_without_memory(bool must_reconnect) {
	struct lockd_hold *hold = acquire(SHORT_TTL_MS);
	const int fd = descriptor_of(hold);
	char cause[256];

	allocations_left = 0;
	if (must_reconnect)
		break_connections();
	await_loss(hold, fd);
	AWAIT(is_told);
	lockd_session_last_error(session, cause, sizeof cause);
	CHECK(strstr(cause, "ran out of memory") || strstr(cause, "did not run"));
	allocations_left = LONG_MAX;
	(void)acquire(LONG_TTL_MS);
}

static void signal_needs_no_memory(void) {
	lose_without_memory(false);
}

static void failed_reconnection_names_the_lack_of_memory(void) {
	lose_without_memory(true);
}

static void signal_needs_no_descriptor(void) {
	struct lockd_hold *hold = acquire(SHORT_TTL_MS);
	const int fd = descriptor_of(hold);

	limit_descriptors(1); /* poll() refuses more entries than this */
	break_connections();
	await_loss(hold, fd);
	AWAIT(is_told);
	limit_descriptors(FDS_MAX);
	(void)acquire(LONG_TTL_MS);
}

static void on_grant(void *user, enum lockd_status status, const struct lockd_grant *grant) {
	(void)grant;
	*(_Atomic int *)user = (int)status;
}

/* Another process gives the order, because this one has no memory. */
static void revoke_lock(void) {
	const char *lockctl = getenv("LOCKCTL");
	const pid_t pid = fork();
	int status;

	if (pid == 0 && lockctl && freopen("/dev/null", "w", stdout))
		_exit(execl(lockctl, lockctl, "revoke", "--now", "--timeout=60s", name, NULL));
	CHECK(waitpid(pid, &status, 0) == pid && status == 0);
}

static void revocation_needs_no_memory(void) {
	struct lockd_grant grant;

	OK(open_session(LONG_TTL_MS));
	OK(lockd_session_on_recall(session, on_recall, NULL));
	OK(lockd_acquire(session, name, NULL, LOCKD_TRY, PATIENCE_MS, &grant));
	for (int i = 0; i < 10; i++) /* lets the subscription to recalls begin */
		EXPECT(lockd_release(session, "other", 1, PATIENCE_MS), LOCKD_NOT_HOLDER);
	has_memory = true;
	allocations_left = 0;
	revoke_lock();
	AWAIT(allocations_left < 0);
	allocations_left = LONG_MAX;
	AWAIT(is_told);
}

static void grant_without_memory_can_be_revoked(void) {
	static _Atomic int status = LOCKD_QUEUED;

	OK(open_session(LONG_TTL_MS));
	has_memory = true;
	allocations_left = 0;
	OK(lockd_acquire_async(session, name, NULL, LOCKD_TRY, on_grant, &status, NULL));
	AWAIT(allocations_left < 0);
	allocations_left = LONG_MAX;
	AWAIT(status != LOCKD_QUEUED);
	if (status == LOCKD_OK) /* with TLS, another allocation can fail first */
		revoke_lock();
	else
		CHECK(status == LOCKD_SESSION_EXPIRED);
	AWAIT(is_told);
}

/* Each round has a new client, whose reconnections are not yet delayed. */
static void renewal_resumes_after_each_failed_allocation(void) {
	bool has_failed = true;

	for (long n = 0; has_failed; n += n < 16 ? 1 : stride) {
		struct lockd_hold *hold = acquire(LONG_TTL_MS);
		const int64_t end_ms = lease_end_ms();

		(void)usleep(10000);
		allocations_left = n;
		break_connections();
		AWAIT(allocations_left < 0 || lease_end_ms() > end_ms + 5);
		(void)usleep(5000);
		has_failed = atomic_exchange(&allocations_left, LONG_MAX) < 0;
		CHECK(!lockd_is_rejected(client));
		AWAIT(lease_end_ms() > end_ms + 5);
		CHECK(lockd_hold_signal(hold) == LOCKD_SIGNAL_NONE);
		OK(lockd_session_close(session, PATIENCE_MS));
		lockd_close(client);
		OK(lockd_open(NULL, &client));
	}
}

static int lose_once(void *user, struct lockd_hold *hold) {
	if (++*(int *)user == 2)
		return -1;
	no_tls_memory = true;
	break_connections();
	CHECK(lockd_hold_wait(hold, PATIENCE_MS) == LOCKD_SIGNAL_LOST);
	(void)alarm(5); /* after the first attempt to open a session has timed out */
	return 0;
}

static void end_shortage(int number) {
	(void)number;
	no_tls_memory = false;
}

static void campaign_outlasts_a_lack_of_memory_for_tls(void) {
	const struct lockd_run_options options = {.size = sizeof options, .ttl_ms = SHORT_TTL_MS};
	int terms = 0;

	(void)signal(SIGALRM, end_shortage);
	CHECK(lockd_lead(client, name, &options, lose_once, &terms) == -1);
}

static int succeed(void *user, struct lockd_hold *hold) {
	(void)user, (void)hold;
	return 0;
}

static void *run_late(void *user) {
	const struct lockd_run_options options = {
		.size = sizeof options, .ttl_ms = LONG_TTL_MS, .margin_ms = LONG_TTL_MS / 2};

	EXPECT(lockd_run(client, name, LOCKD_FOREVER, &options, succeed, NULL), LOCKD_NO_MEMORY);
	return user;
}

static bool has_waiter(void) {
	struct lockd_lock_list *list;
	bool found;

	OK(lockd_show(client, name, NULL, PATIENCE_MS, &list));
	found = list->locks[0].waiting > 0;
	lockd_lock_list_free(list);
	return found;
}

/* The library's timers do not notice the jump of the clock, so a request wakes its thread. */
static bool ends_after_a_ttl(pthread_t thread) {
	struct lockd_lock_list *list;

	skipped_s += LONG_TTL_MS / 1000;
	if (lockd_show(client, name, NULL, 100, &list) == LOCKD_OK)
		lockd_lock_list_free(list);
	return pthread_tryjoin_np(thread, NULL) == 0;
}

/* The grant arrives within the margin, and waits for a renewal that cannot be sent. shortages.sh checks the report. */
static void late_grant_is_reported(void) {
	pthread_t thread;

	(void)snprintf(name, sizeof name, "late");
	(void)acquire(LONG_TTL_MS);
	CHECK(pthread_create(&thread, NULL, run_late, NULL) == 0);
	AWAIT(has_waiter());
	has_memory = true;
	allocations_left = 0;
	skipped_s = LONG_TTL_MS / 1000 * 2 / 3;
	revoke_lock();
	AWAIT(ends_after_a_ttl(thread));
}

/* ---- The program ------------------------------------------------------------------------------------------------ */

static void run_in_child(const char *title, void (*test)(void)) {
	const char *selected = getenv("TEST_CASE");
	int status;
	pid_t pid;

	if (selected && fnmatch(selected, title, 0) != 0)
		return;
	(void)fprintf(stderr, "%s\n", title);
	if ((pid = fork()) == 0) {
		for (int fd = STDERR_FILENO + 1; fd < FDS_MAX; fd++) /* break_connections() must find only its own */
			(void)close(fd);
		(void)snprintf(name, sizeof name, "shortage/%d", (int)getpid());
		OK(lockd_open(NULL, &client));
		test();
		_exit(0);
	}
	CHECK(waitpid(pid, &status, 0) == pid && kill(node, SIGCONT) == 0);
	CHECK(status == 0);
}

#define RUN(test) run_in_child(#test, test)

int main(int argc, char **argv) {
	CHECK(argc == 4);
	node = (pid_t)strtol(argv[1], NULL, 10);
	stride = strtol(argv[2], NULL, 10);
	RUN(session_needs_a_thread);
	RUN(blocked_callback_delays_no_renewal);
	RUN(blocked_callback_delays_no_signal);
	RUN(signal_needs_no_memory);
	RUN(failed_reconnection_names_the_lack_of_memory);
	RUN(signal_needs_no_descriptor);
	RUN(revocation_needs_no_memory);
	RUN(grant_without_memory_can_be_revoked);
	RUN(renewal_resumes_after_each_failed_allocation);
	if (strcmp(argv[3], "tls") == 0)
		RUN(campaign_outlasts_a_lack_of_memory_for_tls);
	else
		RUN(late_grant_is_reported);
	return 0;
}

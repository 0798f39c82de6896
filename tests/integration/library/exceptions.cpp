/* SPDX-License-Identifier: Apache-2.0 */
/* Throws C++ exceptions from the functions that the library calls. It uses only installed headers, so that it can test
 * any build of the library. */
#include <lockd/admin.h>
#include <lockd/lockd.h>
#include <lockd/watch.h>

#include <cstdio>
#include <exception>
#include <poll.h>
#include <pthread.h>
#include <string>
#include <sys/wait.h>
#include <thread>
#include <unistd.h>

#define CHECK(condition) ((condition) ? (void)0 : fail(__LINE__, #condition))

enum { PATIENCE_MS = 60000, LONG_MS = 600000, TERMINATED = 42 };

struct failure {};

static void fail(int line, const char *condition) {
	std::fprintf(stderr, "%s:%d: failed: %s\n", __FILE__, line, condition);
	_exit(1);
}

template <typename Call> static bool throws(Call call) {
	try {
		call();
	} catch (const failure &) {
		return true;
	}
	return false;
}

static lockd_client *open_client() {
	lockd_client *client;

	CHECK(lockd_open(nullptr, &client) == LOCKD_OK);
	return client;
}

static int good_job(void *, lockd_hold *) {
	return 0;
}

static int throwing_job(void *, lockd_hold *) {
	throw failure();
}

static int throwing_job_without_cooldown(void *, lockd_hold *hold) {
	CHECK(lockd_hold_set_release_mode(hold, LOCKD_RELEASE_NO_COOLDOWN) == LOCKD_OK);
	throw failure();
}

static lockd_run_options long_lease() {
	lockd_run_options options = {};

	options.size = sizeof options;
	options.ttl_ms = LONG_MS;
	return options;
}

static bool is_free(lockd_client *client, const char *name) {
	return lockd_run(client, name, PATIENCE_MS / 2, nullptr, good_job, nullptr) == LOCKD_OK;
}

static void test_exceptions__release_the_lock(lockd_client *client) {
	lockd_run_options options = long_lease();

	CHECK(throws([&] { return lockd_lead(client, "led", &options, throwing_job, nullptr); }));
	CHECK(is_free(client, "led"));
	for (bool shared : {false, true, true}) {
		options.flags = shared ? LOCKD_SHARED : 0;
		CHECK(throws([&] { return lockd_run(client, "job", PATIENCE_MS, &options, throwing_job, nullptr); }));
		CHECK(is_free(client, "job"));
	}
}

static void test_exceptions__start_the_cooldown_like_a_failure(lockd_client *client) {
	const std::string name = "once/" + std::to_string(getpid());
	lockd_run_options options = long_lease();
	auto run = [&](lockd_run_fn *job) {
		return lockd_run(client, name.c_str(), LOCKD_TRY, &options, job, nullptr);
	};

	options.once_per_ms = LONG_MS;
	CHECK(throws([&] { run(throwing_job_without_cooldown); }));
	CHECK(throws([&] { run(throwing_job); }));
	CHECK(run(good_job) == LOCKD_COOLDOWN);
}

static int write_until_zero(void *chunks_left, const lockd_backup_part *) {
	if ((*static_cast<int *>(chunks_left))-- == 0)
		throw failure();
	return 0;
}

static void test_exceptions__cancel_a_backup(lockd_client *client) {
	int left = 2, cancel_state; /* the third chunk is the first of the snapshot */
	lockd_backup_info info;

	CHECK(throws([&] { return lockd_backup(client, 0, write_until_zero, &left, PATIENCE_MS, &info); }));
	pthread_setcancelstate(PTHREAD_CANCEL_ENABLE, &cancel_state);
	CHECK(cancel_state == PTHREAD_CANCEL_ENABLE);
	CHECK(lockd_backup(client, 0, write_until_zero, &left, PATIENCE_MS, &info) == LOCKD_OK);
}

static void dispatch_to(lockd_view_fn *callback) {
	lockd_client *client = open_client();
	pollfd ready = {-1, POLLIN, 0};

	CHECK(lockd_poll_fd(client, &ready.fd) == LOCKD_OK);
	CHECK(lockd_look_async(client, "job", PATIENCE_MS, callback, nullptr) == LOCKD_OK);
	for (;;)
		CHECK(poll(&ready, 1, PATIENCE_MS) == 1 && lockd_dispatch(client) == LOCKD_OK);
}

static int exit_status_with(lockd_view_fn *callback) {
	int status;

	if (fork() == 0) {
		std::set_terminate([] { _exit(TERMINATED); });
		std::thread([&] { throws([&] { dispatch_to(callback); }); }).join();
		_exit(0);
	}
	CHECK(wait(&status) > 0 && WIFEXITED(status));
	return WEXITSTATUS(status);
}

/* An exiting Python ends its daemon threads with pthread_exit(), which also unwinds the stack. */
static void test_exceptions__terminate_in_other_callbacks() {
	CHECK(exit_status_with([](void *, lockd_status, const lockd_view *) { throw failure(); }) == TERMINATED);
	CHECK(exit_status_with([](void *, lockd_status, const lockd_view *) { pthread_exit(nullptr); }) == 0);
}

int main() {
	alarm(2 * PATIENCE_MS / 1000); /* lockd_close() would wait for ever for a call that has not cleaned up */
	test_exceptions__terminate_in_other_callbacks();

	lockd_client *client = open_client();

	test_exceptions__release_the_lock(client);
	test_exceptions__start_the_cooldown_like_a_failure(client);
	test_exceptions__cancel_a_backup(client);
	lockd_close(client);
}

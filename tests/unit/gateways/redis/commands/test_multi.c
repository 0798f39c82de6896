/* SPDX-License-Identifier: Apache-2.0 */
/* MULTI, EXEC and WATCH. */
#include "tests/unit/gateways/redis/commands/harness.h"

#define QUEUED "+QUEUED\r\n"
#define ABORTED "-EXECABORT previous errors"

/* Runs a transaction that would acquire a free lock and then run `line`. */
static void acquire_and(struct fixture *fixture, const char *line, const char *reply, const char *exec_reply) {
	check(fixture, FREE, "MULTI", OK, NONE);
	check(fixture, FREE, "SET k v<4000> NX PX 100", QUEUED, NONE);
	check(fixture, FREE, line, reply, NONE);
	check(fixture, FREE, "EXEC", exec_reply, NONE);
}

static void test_multi__changes_nothing_after_a_refusal(void **state) {
	acquire_and(*state, "DEL second", QUEUED, "-REFUSED only one key");
	acquire_and(*state, "EXPIRE k 5 SOON", QUEUED, "-REFUSED Unsupported option");
	acquire_and(*state, "EVAL `return cjson` 0", QUEUED, "-REFUSED not available");
	acquire_and(*state, "MSET k v", QUEUED, "-REFUSED needs a TTL");
	acquire_and(*state, "INCR k", "-ERR unknown command", ABORTED);
	acquire_and(*state, "GET", "-ERR wrong number of arguments", ABORTED);
	acquire_and(*state, "SELECT 1", "-REFUSED send it before MULTI", ABORTED);
	acquire_and(*state, "ECHO x<128000>", "-REFUSED 128 KiB", ABORTED);
}

static void test_multi__limits_the_queue_and_the_result(void **state) {
	check(*state, FREE, "MULTI", OK, NONE);
	for (int i = 0; i < REDIS_QUEUED_MAX; i++)
		check(*state, FREE, "PING", QUEUED, NONE);
	check(*state, FREE, "PING", "-REFUSED at most 16 commands", NONE);
	check(*state, FREE, "EXEC", ABORTED, NONE);
	check(*state, FREE, "MULTI", OK, NONE);
	check(*state, FREE, "PSETEX k 100 v<4000>", QUEUED, NONE);
	for (int i = 0; i < 7; i++)
		check(*state, FREE, "MGET k k k k k k k k k k", QUEUED, NONE);
	check(*state, FREE, "EXEC", "-REFUSED 256 KiB", NONE);
}

static void test_multi__makes_one_change_at_exec(void **state) {
	check(*state, FREE, "EXEC", "-ERR without MULTI", NONE);
	check(*state, FREE, "DISCARD", "-ERR without MULTI", NONE);
	check(*state, FREE, "MULTI", OK, NONE);
	check(*state, HELD, "DEL second", QUEUED, NONE);
	check(*state, FREE, "DISCARD", OK, NONE);
	check(*state, FREE, "MULTI", OK, NONE);
	check(*state, FREE, "MULTI", "-ERR nested", NONE);
	check(*state, FREE, "WATCH k", "-ERR inside MULTI", NONE);
	check(*state, FREE, "SETNX k v", QUEUED, NONE);
	check(*state, FREE, "TTL k", QUEUED, NONE);
	check(*state, FREE, "PEXPIRE k 50 GT", QUEUED, NONE);
	check(*state, FREE, "PEXPIRE k 100 NX", QUEUED, NONE);
	check(*state, FREE, "EXEC", "*4\r\n" INT(1) INT(-1) INT(0) INT(1), "acquire 0/k v 100");
}

static void delete_on(struct fixture *fixture, enum lock lock, const char *reply, const char *change) {
	check(fixture, lock, "MULTI", OK, NONE);
	check(fixture, lock, "DEL k", QUEUED, NONE);
	check(fixture, lock, "EXEC", reply, change);
}

static void test_watch__notices_every_change(void **state) {
	static const enum lock changed[] = {FREE, EXTENDED, REACQUIRED, FOREIGN};

	for (size_t i = 0; i < sizeof changed / sizeof *changed; i++) {
		check(*state, HELD, "WATCH k", OK, NONE);
		check(*state, changed[i], "WATCH k", OK, NONE);
		delete_on(*state, changed[i], "*-1\r\n", NONE);
	}
	check(*state, HELD, "WATCH k", OK, NONE);
	delete_on(*state, HELD, "*1\r\n" INT(1), "release 0/k");
	check(*state, HELD, "WATCH k", OK, NONE);
	check(*state, HELD, "UNWATCH", OK, NONE);
	delete_on(*state, REACQUIRED, "*1\r\n" INT(1), "release 0/k");
}

static void test_watch__refuses_a_free_or_second_key(void **state) {
	check(*state, FREE, "WATCH k", OK, NONE);
	delete_on(*state, FREE, "-REFUSED only a key that exists", NONE);
	check(*state, HELD, "WATCH k second", "-REFUSED only one key", NONE);
	delete_on(*state, HELD, ABORTED, NONE);
	check(*state, HELD, "WATCH k", OK, NONE);
	check(*state, HELD, "WATCH second", "-REFUSED only one key", NONE);
	delete_on(*state, HELD, ABORTED, NONE);
	check(*state, HELD, "WATCH k", OK, NONE);
	check(*state, HELD, "SELECT 1", OK, NONE);
	delete_on(*state, HELD, "-REFUSED only one key", NONE);
}

int main(void) {
	const struct CMUnitTest tests[] = {
		COMMAND_TEST(test_multi__changes_nothing_after_a_refusal),
		COMMAND_TEST(test_multi__limits_the_queue_and_the_result),
		COMMAND_TEST(test_multi__makes_one_change_at_exec),
		COMMAND_TEST(test_watch__notices_every_change),
		COMMAND_TEST(test_watch__refuses_a_free_or_second_key),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

/* SPDX-License-Identifier: Apache-2.0 */
/* The commands and results of scripts, and the cache. */
#include "tests/unit/gateways/redis/commands/harness.h"

#include "gateways/base/users.h"

#include <sha1.h>
#include <stdio.h>

/* The idioms of lock libraries. tests/redis/clients/ runs the libraries themselves. */
#define IF_OWNER(action) "EVAL `if redis.call('get', KEYS[1]) == ARGV[1] then return " action " end return 0` 1 k "
#define RELEASE IF_OWNER("redis.call('del', KEYS[1])")
#define EXTEND IF_OWNER("redis.call('pexpire', KEYS[1], ARGV[2])")
#define ADD_TIME IF_OWNER("redis.call('pexpire', KEYS[1], ARGV[2] + redis.call('pttl', KEYS[1]))")
/* As in bsm/redislock, a caller that presents the start of the value acquires the lock again. */
#define OBTAIN                                                                                                         \
	"EVAL `return (redis.call('msetnx', KEYS[1], ARGV[1]) == 1 or redis.call('getrange', KEYS[1], 0, 0) == "       \
	"ARGV[1]:sub(1, 1) and redis.call('mset', KEYS[1], ARGV[1])) and redis.call('pexpire', KEYS[1], ARGV[2])` 1 k "
#define HASH "e0e1f9fabfc9d4800c877a703b823ac0578ff8db" /* of "return 1" */

static void test_scripts__cannot_catch_a_refusal(void **state) {
	static const struct {
		const char *code, *reply;
	} rows[] = {
		{"redis.pcall('incr', 'k')", "-REFUSED does not support it in scripts"},
		{"redis.pcall('publish', 'channel', 'released')", "-REFUSED a lock that polls"},
		{"redis.pcall('ping')", "-REFUSED does not support it in scripts"},
		{"redis.pcall('set', 'k', 'v', 'pxat', 1)", "-REFUSED use EX or PX"},
		{"redis.pcall('set', 'k', 'v', 'ifdeq', 'digest')", "-REFUSED syntax error"},
		{"redis.pcall('expire', 'k', 100000)", "-REFUSED TTL is too long"},
		{"redis.pcall('set', 'k', 'v')", "-REFUSED needs a TTL"},
		{"redis.pcall('get', 'second')", "-REFUSED only one key"},
		{"redis.call('select', 1) redis.pcall('get', 'k')", "-REFUSED only one key"},
		{"local t = {} for i = 1, 300 do t[i] = 'k' end redis.pcall('del', unpack(t))",
		 "-REFUSED 255 arguments"},
		{"cjson.encode({})", "-REFUSED not available"},
		{"unpack({}, 1, 2^31 - 1)", "-REFUSED no range"},
		{"table.insert({}, -2^31, 1)", "-REFUSED only appending"},
		{"while true do end", "-REFUSED 100000 instructions"},
		{"local s = 'x' for i = 1, 22 do s = s .. s end", "-REFUSED more than 1 MiB"},
	};
	static const char *const around[][2] = {
		{"", ""}, {"pcall(function()", "end) return 1"}, {"return pcall(function()", "end)"}};

	for (size_t i = 0; i < sizeof rows / sizeof *rows; i++)
		for (size_t j = 0; j < sizeof around / sizeof *around; j++)
			check(*state, FREE,
			      format_line("EVAL `redis.call('psetex', 'k', 100, 'v') %s %s %s` 0", around[j][0],
					  rows[i].code, around[j][1]),
			      rows[i].reply, NONE);
}

static void test_scripts__change_only_the_lock_of_their_holder(void **state) {
	check(*state, FREE, RELEASE "v", INT(0), NONE);
	check(*state, HELD, RELEASE "other", INT(0), NONE);
	check(*state, HELD, RELEASE "v", INT(1), "release 0/k");
	check(*state, HELD, EXTEND "other 100", INT(0), NONE);
	check(*state, HELD, EXTEND "v 100", INT(1), "update 0/k 100");
	check(*state, HELD, ADD_TIME "v 100", INT(1), "update 0/k 5600");
	check(*state, EXPIRING, ADD_TIME "v 100", INT(0), NONE);
	check(*state, FREE, OBTAIN "v 100", INT(1), "acquire 0/k v 100");
	check(*state, HELD, OBTAIN "other 100", NIL, NONE);
	check(*state, HELD, OBTAIN "v 100", INT(1), "update 0/k 100");
}

static void test_scripts__convert_results_and_errors_as_redis_does(void **state) {
	check(*state, FREE, "EVAL `return 1` 2 k", "-ERR number of keys", NONE);
	check(*state, FREE, "EVAL `return {-3.9, true, false, {ARGV[1]}, nil, 1}` 1 k v",
	      "*4\r\n" INT(-3) INT(1) NIL "*1\r\n" VALUE, NONE);
	check(*state, FREE, "EVAL `return redis.status_reply('a\\r\\n+b')` 0", "+a  +b\r\n", NONE);
	check(*state, FREE, "EVAL `return redis.error_reply('BAD thing')` 0", "-BAD thing", NONE);
	check(*state, HELD, "EVAL `return redis.call('mget', 'k', 'k')` 0", "*2\r\n" VALUE VALUE, NONE);
	check(*state, FREE, "EVAL `redis.call('get', {})` 0", "-ERR strings or numbers", NONE);
	check(*state, FREE, "EVAL `return redis.pcall('get').err ~= nil` 0", INT(1), NONE);
	check(*state, HELD, "EVAL `redis.call('del', 'k') error('late')` 0", "-ERR late", "release 0/k");
}

/* The first run of a script stops at its first command, with an error that pcall() catches. */
static void test_scripts__do_not_see_the_read_of_the_key(void **state) {
	check(*state, FREE, "EVAL `if pcall(redis.call, 'get', 'k') then return 1 end redis.call('get', 'other')` 0",
	      INT(1), NONE);
}

static void test_scripts__select_a_database_until_they_end(void **state) {
	check(*state, HELD, "EVAL `redis.call('select', 1) return redis.call('del', 'k')` 0", INT(1), "release 1/k");
	check(*state, HELD, "MULTI", OK, NONE);
	check(*state, HELD, "EVAL `redis.call('select', 1)` 0", "+QUEUED\r\n", NONE);
	check(*state, HELD, "DEL k", "+QUEUED\r\n", NONE);
	check(*state, HELD, "EXEC", "*2\r\n" NIL INT(1), "release 0/k");
}

enum sender { EVAL, LOAD };

/* Sends `n` scripts that return the numbers from `first`. */
static void generate(struct fixture *fixture, enum sender sender, int first, int n) {
	for (int i = first; i < first + n; i++) {
		char source[32], hash[SHA1_DIGEST_STRING_LENGTH], reply[64];
		const size_t bytes = (size_t)snprintf(source, sizeof source, "return %d", i);

		if (sender == LOAD)
			(void)snprintf(reply, sizeof reply, "$40\r\n%s\r\n", SHA1Data((uint8_t *)source, bytes, hash));
		else
			(void)snprintf(reply, sizeof reply, ":%d\r\n", i);
		check(fixture, FREE, format_line(sender == LOAD ? "SCRIPT LOAD `%s`" : "EVAL `%s` 0", source), reply,
		      NONE);
	}
}

/* Uses the script that returns 1. */
static void expect_cached(struct fixture *fixture, bool cached) {
	check(fixture, FREE, "EVALSHA " HASH " 0", cached ? INT(1) : "-NOSCRIPT use EVAL", NONE);
	check(fixture, FREE, "SCRIPT EXISTS " HASH " 0", cached ? "*2\r\n" INT(1) INT(0) : "*2\r\n" INT(0) INT(0),
	      NONE);
}

static void test_scripts__evict_the_least_recently_used(void **state) {
	struct fixture *fixture = *state;

	generate(fixture, EVAL, 1, REDIS_SCRIPTS_MAX);
	expect_cached(fixture, true);
	generate(fixture, EVAL, 10000, REDIS_SCRIPTS_MAX - 1);
	expect_cached(fixture, true);
	generate(fixture, EVAL, 20000, REDIS_SCRIPTS_MAX);
	expect_cached(fixture, false);
}

static void test_scripts__keep_loaded_ones_during_generated_evals(void **state) {
	struct fixture *fixture = *state;

	generate(fixture, EVAL, 10000, REDIS_SCRIPTS_MAX);
	generate(fixture, LOAD, 1, 1);
	generate(fixture, EVAL, 20000, REDIS_SCRIPTS_MAX);
	expect_cached(fixture, true);
}

static void test_scripts__keep_those_of_other_connections(void **state) {
	struct fixture *fixture = *state;

	generate(fixture, LOAD, 1, 1);
	fixture->client.id++;
	generate(fixture, LOAD, 10000, 2 * REDIS_SCRIPTS_MAX);
	expect_cached(fixture, true);
}

static void test_scripts__keep_those_of_smaller_users(void **state) {
	static struct user large, small;
	struct fixture *fixture = *state;

	/* The large user has sent the script first. */
	fixture->client.user = &large;
	generate(fixture, EVAL, 1, 10);
	fixture->client.user = &small;
	expect_cached(fixture, true);
	fixture->client.user = &large;
	generate(fixture, LOAD, 10000, 2 * REDIS_SCRIPTS_MAX);
	generate(fixture, EVAL, 20000, REDIS_SCRIPTS_MAX);
	expect_cached(fixture, true);
}

static void test_scripts__cache_evals_among_loaded_ones(void **state) {
	struct fixture *fixture = *state;

	generate(fixture, LOAD, 10000, REDIS_SCRIPTS_MAX);
	generate(fixture, EVAL, 1, 10);
	expect_cached(fixture, true);
}

/* A script that was slow once is deferred only until it has been quick. */
static void test_scripts__leave_the_slow_queue(void **state) {
	static const struct {
		enum lock lock;
		const char *arguments, *reply, *change;
	} rows[] = {
		{FREE, "'set', 'k', 'v', 'nx', 'px', 100", OK, "acquire 0/k v 100"},
		{HELD, "'set', 'k', 'v', 'nx', 'px', 200", NIL, NONE},
		{HELD, "'pexpire', 'k', 100", INT(1), "update 0/k 100"},
		{HELD, "'del', 'k'", INT(1), "release 0/k"},
		{HELD, "'get', 'k'", VALUE, NONE},
	};
	struct fixture *fixture = *state;

	for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
		for (int run = 0; run < 3; run++) {
			fixture->n_deferrals = 0;
			check(fixture, rows[i].lock,
			      format_line("EVAL `for i = 1, ARGV[1] do end return redis.call(%s)` 0 %d",
					  rows[i].arguments, run == 0 ? 5000 : 0),
			      rows[i].reply, rows[i].change);
			assert_int_equal(fixture->n_deferrals > 0, run < 2);
		}
	}
}

int main(void) {
	const struct CMUnitTest tests[] = {
		COMMAND_TEST(test_scripts__cannot_catch_a_refusal),
		COMMAND_TEST(test_scripts__change_only_the_lock_of_their_holder),
		COMMAND_TEST(test_scripts__convert_results_and_errors_as_redis_does),
		COMMAND_TEST(test_scripts__do_not_see_the_read_of_the_key),
		COMMAND_TEST(test_scripts__select_a_database_until_they_end),
		COMMAND_TEST(test_scripts__evict_the_least_recently_used),
		COMMAND_TEST(test_scripts__keep_loaded_ones_during_generated_evals),
		COMMAND_TEST(test_scripts__keep_those_of_other_connections),
		COMMAND_TEST(test_scripts__keep_those_of_smaller_users),
		COMMAND_TEST(test_scripts__cache_evals_among_loaded_ones),
		COMMAND_TEST(test_scripts__leave_the_slow_queue),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

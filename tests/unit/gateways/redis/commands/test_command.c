/* SPDX-License-Identifier: Apache-2.0 */
/* The dispatch of commands, and the state of a connection that it depends on. */
#include "tests/unit/gateways/redis/commands/harness.h"

/* phpredis reports the code ERR like a held lock, so only an unknown command or option has it. */
static void test_command__names_a_remedy_if_unknown(void **state) {
	check(*state, FREE, "a%0D%0A+OK", "-ERR unknown command 'a%0D%0A+OK'", NONE);
	check(*state, FREE, "HSET k field v", "-ERR Redisson", NONE);
	check(*state, FREE, "ZADD k 1 v", "-ERR semaphore", NONE);
	check(*state, HELD, "PERSIST k", "-ERR use PEXPIRE", NONE);
	check(*state, FREE, "WAIT 1 0", "-ERR omit WAIT", NONE);
	check(*state, FREE, "KEYS *", "-ERR lockctl ls", NONE);
	check(*state, FREE, "CLUSTER SLOTS", "-ERR single server", NONE);
	check(*state, FREE, "FLUSHALL", "-ERR send other commands to Redis", NONE);
	check(*state, FREE, "SUBSCRIBE released", "-REFUSED a lock that polls", NONE);
	check(*state, FREE, "PSUBSCRIBE *", "-ERR a lock that polls", NONE);
	check(*state, FREE, "SCRIPT FLUSH", "-ERR unknown subcommand 'FLUSH'", NONE);
	check(*state, FREE, "CLIENT KILL x", "-ERR unknown subcommand 'KILL'", NONE);
	check(*state, FREE, "GET k k", "-ERR wrong number of arguments for 'get'", NONE);
}

static void test_command__requires_authorization(void **state) {
	struct fixture *fixture = *state;

	fixture->authorized = false;
	check(fixture, HELD, "DEL k", "-DENIED only its own host", NONE);
	check(fixture, FREE, "HELLO 3", "-DENIED --users", NONE);
	fixture->options.common.user_file = "users";
	check(fixture, HELD, "GET k", "-NOAUTH bearer token", NONE);
	check(fixture, FREE, "EVAL `return 1` 0", "-NOAUTH bearer token", NONE);
	check(fixture, FREE, "PING", "-NOAUTH bearer token", NONE);
	check(fixture, FREE, "QUIT", OK, NONE);
}

static void test_command__follows_the_settings_of_the_connection(void **state) {
	struct fixture *fixture = *state;

	check(fixture, FREE, "HELLO 4", "-NOPROTO use 2 or 3", NONE);
	check(fixture, FREE, "HELLO 3 SETNAME", "-ERR Syntax error in HELLO option 'SETNAME'", NONE);
	check(fixture, FREE, "CLIENT SETNAME n<257>", "-REFUSED at most 256 bytes", NONE);
	check(fixture, FREE, "SELECT 65536", "-ERR 0 to 65535", NONE);
	check(fixture, FREE, "SELECT 65535", OK, NONE);
	check(fixture, HELD, "DEL %00%25%FF%C3%A9", INT(1), "release 65535/%00%25%FF\xc3\xa9");
	fixture->client.resp3 = true;
	check(fixture, FREE, "MGET k", "*1\r\n_\r\n", NONE);
	check(fixture, FREE, "EVAL `return redis.call('get', 'k')` 0", "_\r\n", NONE);
}

int main(void) {
	const struct CMUnitTest tests[] = {
		COMMAND_TEST(test_command__names_a_remedy_if_unknown),
		COMMAND_TEST(test_command__requires_authorization),
		COMMAND_TEST(test_command__follows_the_settings_of_the_connection),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

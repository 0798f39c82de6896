/* SPDX-License-Identifier: Apache-2.0 */
/* The commands that read locks. */
#include "tests/unit/gateways/redis/commands/harness.h"

#include <stdio.h>

static void test_read__reports_the_value(void **state) {
	check(*state, FREE, "GET k", NIL, NONE);
	check(*state, FOREIGN, "GET k", VALUE, NONE);
	check(*state, HELD, "MGET a b", "*2\r\n" VALUE VALUE, NONE);
	check(*state, FREE, "EXISTS k", INT(0), NONE);
	check(*state, HELD, "EXISTS a b a", INT(3), NONE);
	check(*state, FREE, "TYPE k", "+none\r\n", NONE);
	check(*state, HELD, "TYPE k", "+string\r\n", NONE);
	check(*state, FREE, "STRLEN k", INT(0), NONE);
	check(*state, HELD, "STRLEN k", INT(1), NONE);
	check(*state, HELD, "GETRANGE k 0 x", "-ERR not an integer", NONE);
	check(*state, HELD, "GETRANGE k -9 9", VALUE, NONE);
	check(*state, HELD, "GETRANGE k 1 -1", "$0\r\n\r\n", NONE);
	check(*state, HELD, "GETRANGE k -1 -2", "$0\r\n\r\n", NONE);
}

static void test_read__refuses_too_many_keys(void **state) {
	char keys[512] = "";

	for (int i = 0, n = 0; i < REDIS_KEYS_MAX; i++)
		n += snprintf(keys + n, sizeof keys - (size_t)n, " %d", i);
	check(*state, HELD, format_line("EXISTS%s", keys), INT(64), NONE);
	check(*state, HELD, format_line("MGET%s k", keys), "-REFUSED at most 64 keys", NONE);
}

static void test_ttl__reports_the_time_left(void **state) {
	check(*state, FREE, "PTTL k", INT(-2), NONE);
	check(*state, HELD, "PTTL k", INT(5500), NONE);
	check(*state, HELD, "TTL k", INT(6), NONE);
	check(*state, EXPIRING, "PTTL k", INT(-2), NONE);
}

static void test_token__is_given_only_to_the_holder(void **state) {
	check(*state, FREE, "LOCKD.TOKEN k v", NIL, NONE);
	check(*state, HELD, "LOCKD.TOKEN k other", NIL, NONE);
	check(*state, REVOKED, "LOCKD.TOKEN k v", NIL, NONE);
	check(*state, FOREIGN, "LOCKD.TOKEN k v", NIL, NONE);
	check(*state, HELD, "LOCKD.TOKEN k v", "$1\r\n7\r\n", NONE);
	check(*state, FREE, "EVAL `redis.call('psetex', 'k', 100, 'v') return redis.call('lockd.token', 'k', 'v')` 0",
	      "-REFUSED no fencing token until", NONE);
}

int main(void) {
	const struct CMUnitTest tests[] = {
		COMMAND_TEST(test_read__reports_the_value),
		COMMAND_TEST(test_read__refuses_too_many_keys),
		COMMAND_TEST(test_ttl__reports_the_time_left),
		COMMAND_TEST(test_token__is_given_only_to_the_holder),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

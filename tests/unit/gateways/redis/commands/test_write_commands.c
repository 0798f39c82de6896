/* SPDX-License-Identifier: Apache-2.0 */
/* The commands that acquire, extend and release a lock. */
#include "tests/unit/gateways/redis/commands/harness.h"

static void test_set__rejects_invalid_options(void **state) {
	check(*state, FREE, "SET k v NX XX PX 100", "-ERR syntax error", NONE);
	check(*state, HELD, "SET k v NX IFEQ v PX 100", "-ERR syntax error", NONE);
	check(*state, HELD, "SET k v PX 100 IFEQ", "-ERR syntax error", NONE);
	check(*state, FREE, "SET k v EX 1 PX 100", "-ERR syntax error", NONE);
	check(*state, FREE, "SET k v PX", "-ERR syntax error", NONE);
	check(*state, FREE, "SET k v PX 100 OFTEN", "-ERR syntax error at 'OFTEN'", NONE);
	check(*state, FREE, "SET k v PX 0", "-ERR invalid expire time", NONE);
	check(*state, FREE, "SET k v PX 01", "-ERR not an integer", NONE);
	check(*state, FREE, "MSET k v k", "-ERR wrong number of arguments", NONE);
}

static void test_set__requires_a_relative_ttl_of_at_most_a_day(void **state) {
	check(*state, FREE, "SET k v NX", "-REFUSED needs a TTL", NONE);
	check(*state, HELD, "SET k v", "-REFUSED needs a TTL", NONE);
	check(*state, HELD, "SETNX k v", "-REFUSED needs a TTL", NONE);
	check(*state, FREE, "MSETNX k v", "-REFUSED needs a TTL", NONE);
	check(*state, FREE, "SET k v KEEPTTL", "-REFUSED needs a TTL", NONE);
	check(*state, FREE, "SET k v NX EXAT 4294967296", "-REFUSED use EX or PX", NONE);
	check(*state, FREE, "SET k v PX 86400001", "-REFUSED at most 24 hours", NONE);
	check(*state, FREE, "SET k v EX 4611686018427387904", "-REFUSED at most 24 hours", NONE);
	check(*state, FREE, "SET k v EX 86400", OK, "acquire 0/k v 86400000");
	check(*state, FREE, "SETEX k 2 v", OK, "acquire 0/k v 2000");
	check(*state, FREE, "psetex k 2 v", OK, "acquire 0/k v 2");
	check(*state, HELD, "SET k v KEEPTTL", OK, "update 0/k 5500");
}

static void test_set__obeys_its_condition(void **state) {
	check(*state, FREE, "SET k v NX PX 100", OK, "acquire 0/k v 100");
	check(*state, HELD, "SET k v NX PX 100", NIL, NONE);
	check(*state, HELD, "set k other px 100 nx", NIL, NONE);
	check(*state, FOREIGN, "SET k v NX PX 100", NIL, NONE);
	check(*state, FREE, "SET k v XX PX 100", NIL, NONE);
	check(*state, HELD, "SET k v XX PX 100", OK, "update 0/k 100");
	check(*state, FREE, "SET k v IFEQ `` PX 100", NIL, NONE);
	check(*state, HELD, "SET k v IFEQ V PX 100", NIL, NONE);
	check(*state, HELD, "SET k v IFEQ v EX 7", OK, "update 0/k 7000");
	check(*state, FREE, "SET k v IFNE v PX 100", OK, "acquire 0/k v 100");
	check(*state, HELD, "SET k v IFNE v PX 100", NIL, NONE);
	check(*state, FREE, "SET k v NX GET PX 100", NIL, "acquire 0/k v 100");
	check(*state, HELD, "SET k x IFEQ x PX 100 GET", VALUE, NONE);
}

static void test_expire__obeys_its_options(void **state) {
	check(*state, HELD, "EXPIRE k 5 SOON", "-ERR Unsupported option 'SOON'", NONE);
	check(*state, HELD, "EXPIRE k 5 NX XX", "-ERR not compatible", NONE);
	check(*state, HELD, "EXPIRE k 5 GT LT", "-ERR not compatible", NONE);
	check(*state, HELD, "EXPIRE k -9223372036854775807", "-ERR invalid expire time", NONE);
	check(*state, HELD, "EXPIRE k 86401", "-REFUSED at most 24 hours", NONE);
	check(*state, FREE, "EXPIRE k 5", INT(0), NONE);
	check(*state, HELD, "EXPIRE k 5", INT(1), "update 0/k 5000");
	check(*state, HELD, "PEXPIRE k 5 NX", INT(0), NONE);
	check(*state, HELD, "PEXPIRE k 5 XX", INT(1), "update 0/k 5");
	check(*state, HELD, "PEXPIRE k 5500 GT", INT(0), NONE);
	check(*state, HELD, "PEXPIRE k 5501 GT", INT(1), "update 0/k 5501");
	check(*state, HELD, "PEXPIRE k 5500 LT", INT(0), NONE);
	check(*state, HELD, "PEXPIRE k 5499 XX LT", INT(1), "update 0/k 5499");
	check(*state, EXPIRING, "PEXPIRE k 100 GT", INT(0), NONE);
	check(*state, HELD, "PEXPIRE k 0", INT(1), "release 0/k");
	check(*state, HELD, "EXPIRE k -1 GT", INT(0), NONE);
}

static void test_delete__obeys_its_condition(void **state) {
	check(*state, HELD, "DELEX k IFDEQ digest", "-ERR syntax error", NONE);
	check(*state, HELD, "DELEX k IFEQ", "-ERR syntax error", NONE);
	check(*state, HELD, "DELEX k IFEQ x", INT(0), NONE);
	check(*state, HELD, "DELEX k IFEQ v", INT(1), "release 0/k");
	check(*state, HELD, "DELEX k IFNE v", INT(0), NONE);
	check(*state, HELD, "DELEX k IFNE x", INT(1), "release 0/k");
	check(*state, FREE, "DELEX k IFNE v", INT(0), NONE);
	check(*state, HELD, "DELEX k", INT(1), "release 0/k");
	check(*state, HELD, "DELIFEQ k V", INT(0), NONE);
	check(*state, HELD, "DELIFEQ k v%00", INT(0), NONE);
	check(*state, HELD, "DELIFEQ k ``", INT(0), NONE);
	check(*state, HELD, "DELIFEQ k v", INT(1), "release 0/k");
	check(*state, FREE, "DEL k", INT(0), NONE);
	check(*state, HELD, "UNLINK k k", INT(1), "release 0/k");
	check(*state, HELD, "GETDEL k", VALUE, "release 0/k");
}

static void test_write__refuses_what_a_lock_cannot_do(void **state) {
	check(*state, HELD, "SET k other PX 100", "-REFUSED cannot change the value", NONE);
	check(*state, HELD, "SET k other KEEPTTL", "-REFUSED cannot change the value", NONE);
	check(*state, HELD, "SET k other IFEQ v PX 100", "-REFUSED cannot change the value", NONE);
	check(*state, HELD, "SETEX k 5 other", "-REFUSED cannot change the value", NONE);
	check(*state, FOREIGN, "DEL k", "-REFUSED held by a lockd session", NONE);
	check(*state, FOREIGN, "PEXPIRE k 100", "-REFUSED held by a lockd session", NONE);
	check(*state, HELD, "DEL k second", "-REFUSED only one key", NONE);
	check(*state, FREE, "MSET k v second v", "-REFUSED only one key", NONE);
	check(*state, FREE, "SET k v<4097> NX PX 100", "-REFUSED value is too long", NONE);
	check(*state, FREE, "SET k %00<4095> NX PX 100", "-REFUSED value is too long", NONE);
	check(*state, FREE, "SET k<511> v NX PX 100", "-REFUSED key is too long", NONE);
}

static void test_write__uses_a_prediction_only_where_it_suffices(void **state) {
	check(*state, PREDICTED_FREE, "SET k v NX PX 100", OK, "acquire 0/k v 100");
	check(*state, PREDICTED_FREE, "SET k v PX 100", INCOMPLETE, NONE);
	check(*state, PREDICTED_HELD, "DELIFEQ k v", INT(1), "release 0/k");
	check(*state, PREDICTED_HELD, "PEXPIRE k 0 LT", INCOMPLETE, NONE);
}

int main(void) {
	const struct CMUnitTest tests[] = {
		COMMAND_TEST(test_set__rejects_invalid_options),
		COMMAND_TEST(test_set__requires_a_relative_ttl_of_at_most_a_day),
		COMMAND_TEST(test_set__obeys_its_condition),
		COMMAND_TEST(test_expire__obeys_its_options),
		COMMAND_TEST(test_delete__obeys_its_condition),
		COMMAND_TEST(test_write__refuses_what_a_lock_cannot_do),
		COMMAND_TEST(test_write__uses_a_prediction_only_where_it_suffices),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

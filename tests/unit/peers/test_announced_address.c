/* SPDX-License-Identifier: Apache-2.0 */
#include "lockd/peers/announced_address.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include <cmocka.h>

static const char name[] = "pod:7601", remote[] = "192.0.2.9:40000";
static const struct hello old = {.peer_address = "pod:7601", .resolved_address.number = "192.0.2.1"};
static const struct hello moved = {.peer_address = "pod:7601", .resolved_address.number = "192.0.2.2"};

static const char *hint_of(const struct announced_address *announced) {
	const struct address_hint *hint = announced_address_hint(announced, name);

	return hint ? hint->address.number : "";
}

static void test_announced_address__follows_a_process_that_has_exited(void **state) {
	struct announced_address announced = {0};

	(void)state;
	announced_address_on_outbound(&announced, &old, remote);
	announced_address_on_inbound_end(&announced, 1000000);
	announced_address_on_outbound_end(&announced, 1001000);
	assert_true(announced_address_on_inbound(&announced, &moved, remote));
	assert_false(announced_address_on_inbound(&announced, &moved, remote));
	assert_string_equal(hint_of(&announced), "192.0.2.2");
	assert_null(announced_address_hint(&announced, "other:7601"));
}

static void test_announced_address__is_ignored_while_the_previous_process_may_be_running(void **state) {
	struct announced_address announced = {0};

	(void)state;
	announced_address_on_outbound(&announced, &old, remote);
	announced_address_on_failed_probe(&announced);
	assert_false(announced_address_on_inbound(&announced, &moved, remote));
	assert_false(announced_address_on_relay(&announced, name, &moved.resolved_address, remote));
	assert_string_equal(hint_of(&announced), "192.0.2.1");

	/* In a long partition, the connections time out one after the other. */
	announced_address_on_outbound(&announced, &old, remote);
	announced_address_on_inbound_end(&announced, 30000000);
	announced_address_on_outbound_end(&announced, 900000000);
	assert_false(announced_address_on_inbound(&announced, &moved, remote));

	announced_address_on_outbound(&announced, &old, remote);
	assert_true(announced_address_on_inbound(&announced, &moved, remote));
}

static void test_announced_address__is_loopback_only_on_the_same_machine(void **state) {
	const struct hello hello = {.peer_address = "pod:7601", .resolved_address.number = "127.0.1.1"};
	struct announced_address announced = {0};

	(void)state;
	assert_false(announced_address_on_inbound(&announced, &hello, remote));
	assert_string_equal(hint_of(&announced), "");
	assert_true(announced_address_on_inbound(&announced, &hello, "127.0.0.1:40000"));
}

static void test_announced_address__is_not_announced_for_a_numeric_host(void **state) {
	struct lookup_address own;

	(void)state;
	announced_address_find_own("127.0.0.1:7601", &own);
	assert_string_equal(own.number, "");
}

static void test_announced_address__must_be_an_ip_address_on_the_wire(void **state) {
	static const char *const rows[][2] = {{"192.0.2.1", "192.0.2.1"},
					      {"2001:db8::1", "2001:db8::1"},
					      {"pod", ""},
					      {"192.0.2.1:80", ""},
					      {"", ""}};
	struct hello sent = {.node = 1, .n_relayed = 1}, received;
	uint8_t body[HELLO_BYTES_MAX];
	struct arena arena;

	(void)state;
	arena_init(&arena);
	for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
		(void)snprintf(sent.resolved_address.number, sizeof sent.resolved_address.number, "%s", rows[i][0]);
		sent.relayed[0] = (struct hello_relayed){2, sent.resolved_address};
		assert_int_equal(hello_unpack(body, hello_pack(&sent, body), &arena, &received), 0);
		assert_string_equal(received.resolved_address.number, rows[i][1]);
		assert_string_equal(received.relayed[0].address.number, rows[i][1]);
	}
	arena_deinit(&arena);
}

int main(void) {
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_announced_address__follows_a_process_that_has_exited),
		cmocka_unit_test(test_announced_address__is_ignored_while_the_previous_process_may_be_running),
		cmocka_unit_test(test_announced_address__is_loopback_only_on_the_same_machine),
		cmocka_unit_test(test_announced_address__is_not_announced_for_a_numeric_host),
		cmocka_unit_test(test_announced_address__must_be_an_ip_address_on_the_wire),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

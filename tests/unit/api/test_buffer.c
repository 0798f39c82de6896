/* SPDX-License-Identifier: Apache-2.0 */
#include "api/buffer.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static void test_buffer__keeps_its_contents_if_it_cannot_grow(void **state) {
	struct buffer buffer = {0};

	(void)state;
	assert_true(buffer_append(&buffer, "ab", 2));
	assert_false(buffer_reserve(&buffer, SIZE_MAX));
	assert_true(buffer_append(&buffer, "c", 1));
	assert_true(buffer.failed);
	assert_int_equal(buffer.n, 3);
	assert_memory_equal(buffer.bytes, "abc", 3);
	buffer_clear(&buffer, SIZE_MAX);
	assert_false(buffer.failed);
	buffer_deinit(&buffer);
}

static void test_buffer__returns_bytes_in_order(void **state) {
	struct buffer buffer = {0};

	(void)state;
	assert_true(buffer_append(&buffer, NULL, 0));
	buffer_consume(&buffer, 0, 0);
	for (unsigned i = 0; i < 5000; i++)
		assert_true(buffer_append(&buffer, &i, sizeof i));
	for (unsigned i = 0; i < 5000; i++) {
		assert_memory_equal(buffer.bytes, &i, sizeof i);
		buffer_consume(&buffer, sizeof i, 0);
	}
	assert_int_equal(buffer.n, 0);
}

static void test_buffer__frees_only_large_memory(void **state) {
	struct buffer buffer = {0};

	(void)state;
	assert_true(buffer_resize(&buffer, 1000));
	buffer_clear(&buffer, 1000);
	assert_int_equal(buffer.max, 1000);
	buffer_clear(&buffer, 999);
	assert_null(buffer.bytes);
	assert_int_equal(buffer.max, 0);
}

int main(void) {
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_buffer__keeps_its_contents_if_it_cannot_grow),
		cmocka_unit_test(test_buffer__returns_bytes_in_order),
		cmocka_unit_test(test_buffer__frees_only_large_memory),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

/* SPDX-License-Identifier: Apache-2.0 */
#include "lockd/store/successors.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <cmocka.h>

static char directory[64], marker[96], list[96];
static struct successor successor;
static struct store_error error;

static int set_up(void **state) {
	(void)state;
	(void)snprintf(directory, sizeof directory, "/tmp/lockd-successors-XXXXXX");
	assert_non_null(mkdtemp(directory));
	(void)snprintf(marker, sizeof marker, "%s/superseded", directory);
	(void)snprintf(list, sizeof list, "%s/successors", directory);
	successor = (struct successor){.cluster = {{0xab, [15] = 1}}, .round = 1};
	memset(successor.address, 'a', sizeof successor.address - 1);
	return 0;
}

static int tear_down(void **state) {
	(void)state;
	(void)unlink(marker);
	(void)unlink(list);
	return rmdir(directory);
}

static void write_text(const char *path, const char *text) {
	FILE *file = fopen(path, "w");

	assert_non_null(file);
	assert_true(fputs(text, file) >= 0);
	assert_int_equal(fclose(file), 0);
}

static void test_successors__reads_its_own_marker_and_that_of_an_earlier_release(void **state) {
	struct successor found;

	(void)state;
	assert_int_equal(successors_write_marker(directory, &successor, &error), 0);
	successors_read_marker(directory, &found);
	assert_memory_equal(&found, &successor, sizeof found);

	write_text(marker, "db1:7601\n");
	successors_read_marker(directory, &found);
	assert_string_equal(found.address, "db1:7601");
	assert_int_equal(found.round, 0);
}

static void test_successors__keeps_the_latest_stops_once_each(void **state) {
	struct successors found;

	(void)state;
	for (successor.round = 1; successor.round <= SUCCESSORS_MAX + 1; successor.round++)
		for (int repeat = 0; repeat < 2; repeat++)
			assert_int_equal(successors_add(directory, &successor, &error), 0);
	successors_read(directory, &found);
	assert_int_equal(found.n, SUCCESSORS_MAX);
	assert_int_equal(found.all[0].round, 2);
	assert_int_equal(found.all[SUCCESSORS_MAX - 1].round, SUCCESSORS_MAX + 1);
}

static void test_successors__leaves_out_an_incomplete_line(void **state) {
	struct successors found;

	(void)state;
	successors_read(directory, &found);
	assert_int_equal(found.n, 0);
	write_text(list, "db1:7601 000102030405060708090a0b0c0d0e0f 1\ndb2:7601 0001");
	successors_read(directory, &found);
	assert_int_equal(found.n, 1);
	assert_int_equal(found.all[0].cluster.bytes[15], 15);
}

#define TEST(name) cmocka_unit_test_setup_teardown(test_successors__##name, set_up, tear_down)

int main(void) {
	const struct CMUnitTest tests[] = {
		TEST(reads_its_own_marker_and_that_of_an_earlier_release),
		TEST(keeps_the_latest_stops_once_each),
		TEST(leaves_out_an_incomplete_line),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

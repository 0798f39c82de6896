/* SPDX-License-Identifier: Apache-2.0 */
#include "lockd/io/disk/last_write_time.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdlib.h>
#include <unistd.h>

#include <cmocka.h>

static raft_usec load(const char *directory) {
	struct write_time file;

	write_time_load(&file, directory);
	return file.until;
}

static void test_last_write_time__is_valid_only_if_whole_and_of_this_boot(void **unused) {
	char directory[] = "/tmp/lockd-write-time-XXXXXX";
	struct write_time file;

	(void)unused;
	assert_non_null(mkdtemp(directory));
	write_time_load(&file, directory);
	assert_int_equal(file.until, 0);
	for (raft_usec now = 1; now < 1000000; now += 100000) {
		assert_int_equal(write_time_advance(&file, now), 0);
		assert_in_range(load(directory), now, now + 250000);
	}
	assert_int_equal(truncate(file.path, 15), 0);
	assert_int_equal(load(directory), 0);

	file.clock_id++;
	assert_int_equal(write_time_advance(&file, 2000000), 0);
	assert_int_equal(load(directory), 0);

	/* A file that cannot be written is removed, so no outdated time remains. */
	assert_int_equal(unlink(file.path), 0);
	assert_int_equal(symlink("/dev/full", file.path), 0);
	assert_int_equal(write_time_advance(&file, 3000000), 0);
	assert_int_equal(rmdir(directory), 0);
}

int main(void) {
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_last_write_time__is_valid_only_if_whole_and_of_this_boot),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

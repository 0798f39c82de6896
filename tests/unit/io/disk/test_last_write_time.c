/* SPDX-License-Identifier: Apache-2.0 */
#include "lockd/io/disk/last_write_time.h"

#include <fcntl.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include <cmocka.h>

static raft_usec load(int directory) {
	struct write_time file;

	write_time_load(&file, directory);
	return file.until;
}

static void test_last_write_time__is_valid_only_if_whole_and_of_this_boot(void **unused) {
	char first[] = "/tmp/lockd-write-time-XXXXXX", moved[64], path[96];
	struct write_time file;
	int directory;

	(void)unused;
	assert_non_null(mkdtemp(first));
	directory = open(first, O_RDONLY | O_DIRECTORY);
	write_time_load(&file, directory);
	/* The file must stay with the log that it describes. */
	(void)snprintf(moved, sizeof moved, "%s.moved", first);
	(void)snprintf(path, sizeof path, "%s/write-time", moved);
	assert_int_equal(rename(first, moved), 0);
	assert_int_equal(file.until, 0);
	for (raft_usec now = 1; now < 1000000; now += 100000) {
		assert_int_equal(write_time_advance(&file, now), 0);
		assert_in_range(load(directory), now, now + 250000);
	}
	assert_int_equal(truncate(path, 15), 0);
	assert_int_equal(load(directory), 0);

	file.clock_id++;
	assert_int_equal(write_time_advance(&file, 2000000), 0);
	assert_int_equal(load(directory), 0);

	/* A file that cannot be written is removed, so no outdated time remains. */
	assert_int_equal(unlink(path), 0);
	assert_int_equal(symlink("/dev/full", path), 0);
	assert_int_equal(write_time_advance(&file, 3000000), 0);
	assert_int_equal(rmdir(moved), 0);
	assert_int_equal(write_time_advance(&file, 4000000), 0);
	close(directory);
}

int main(void) {
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_last_write_time__is_valid_only_if_whole_and_of_this_boot),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

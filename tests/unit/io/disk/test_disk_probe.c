/* SPDX-License-Identifier: Apache-2.0 */
/* The disk probe against a store that this test plays. */
#include "lockd/io/disk/disk_probe.h"

#include "lockd/io/system/clock.h"
#include "lockd/store/failure.h"

#include <errno.h>
#include <fcntl.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <cmocka.h>

enum { PATIENCE_US = 60 * 1000 * 1000 };

static const char *const names[] = {"superblock", "raft.db", "raft.db-wal", "state.db", "state.db-wal", "scratch"};
static char path[64];
static int directory;
static _Atomic int open_errno, sync_errno;
static struct inbox inbox;
static struct inbox_list pending;
static struct disk_probe *probe;

const char *store_get_path(const struct store *) {
	return path;
}

int store_get_directory(const struct store *) {
	return directory;
}

int store_open_scratch(const struct store *, int *ret_fd, struct store_error *error) {
	errno = open_errno;
	if (errno != 0)
		return failure_errno(error, "create a scratch file in", path);
	*ret_fd = openat(directory, "scratch", O_RDWR);
	return 0;
}

int fdatasync(int) { /* NOLINT(readability-inconsistent-declaration-parameter-name) */
	errno = sync_errno;
	return errno ? -1 : 0;
}

static int set_up(void **) {
	(void)snprintf(path, sizeof path, "/tmp/lockd-probe-XXXXXX");
	assert_non_null(mkdtemp(path));
	directory = open(path, O_RDONLY | O_DIRECTORY);
	for (size_t i = 0; i < sizeof names / sizeof *names; i++)
		assert_int_equal(close(openat(directory, names[i], O_WRONLY | O_CREAT, 0600)), 0);
	open_errno = sync_errno = 0;
	inbox_init(&inbox, 1 << 20);
	STAILQ_INIT(&pending);
	probe = disk_probe_start(NULL, &inbox);
	return 0;
}

static int tear_down(void **) {
	disk_probe_stop(probe);
	inbox_deinit(&inbox);
	for (size_t i = 0; i < sizeof names / sizeof *names; i++)
		assert_int_equal(unlinkat(directory, names[i], 0), 0);
	close(directory);
	return rmdir(path);
}

static void expect_report(enum quorum_condition condition, bool requested) {
	struct disk_report *report;
	bool overfull;

	if (STAILQ_EMPTY(&pending)) {
		inbox_wait(&inbox, clock_mono() + PATIENCE_US);
		inbox_take(&inbox, &pending, &overfull);
	}
	report = (struct disk_report *)STAILQ_FIRST(&pending);
	assert_non_null(report);
	STAILQ_REMOVE_HEAD(&pending, next);
	assert_int_equal(report->condition, condition);
	assert_int_equal(report->requested, requested);
	free(report);
}

static void expect_fault_until_repaired(_Atomic int *cause, int code, enum quorum_condition condition) {
	*cause = code;
	disk_probe_request(probe);
	expect_report(condition, true);
	*cause = 0;
	expect_report(QUORUM_OK, false);
}

static void test_disk_probe__takes_no_error_for_success(void **) {
	expect_fault_until_repaired(&open_errno, EROFS, QUORUM_DISK_FULL);
	expect_fault_until_repaired(&sync_errno, ENOSPC, QUORUM_DISK_FULL);
	expect_fault_until_repaired(&sync_errno, EDQUOT, QUORUM_DISK_FULL);
	expect_fault_until_repaired(&sync_errno, EIO, QUORUM_DISK_STALLED);
}

static void test_disk_probe__finds_a_replaced_file_without_a_request(void **) {
	assert_int_equal(renameat2(directory, "raft.db", directory, "scratch", RENAME_EXCHANGE), 0);
	expect_report(QUORUM_DATA_MISSING, false);
	disk_probe_request(probe);
	expect_report(QUORUM_DATA_MISSING, true);
	assert_int_equal(renameat2(directory, "raft.db", directory, "scratch", RENAME_EXCHANGE), 0);
	expect_report(QUORUM_OK, false);
}

static void test_disk_probe__stays_full_while_the_failed_snapshot_does_not_fit(void **) {
	disk_probe_note_failed_snapshot(probe, UINT64_MAX);
	expect_report(QUORUM_DISK_FULL, false);
	(void)sleep(6); /* longer than the failure counts by itself */
	disk_probe_request(probe);
	expect_report(QUORUM_DISK_FULL, true);
}

#define test(name) cmocka_unit_test_setup_teardown(test_disk_probe__##name, set_up, tear_down)

int main(void) {
	const struct CMUnitTest tests[] = {
		test(takes_no_error_for_success),
		test(finds_a_replaced_file_without_a_request),
		test(stays_full_while_the_failed_snapshot_does_not_fit),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

/* SPDX-License-Identifier: Apache-2.0 */
#include "disk_probe.h"

#include "common/log/log.h"
#include "common/system/clock.h"
#include "lockd/io/logging/fatal.h"
#include "lockd/store/failure.h"

#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

enum {
	SECTOR_BYTES = 512,
	/* P18 needs less than the second for which an approval of a stop waits (HEALTH_SILENCE_US_MIN). */
	CHECK_INTERVAL_MS = 500,
	/* Long enough for a leader to hand over, even if a test write cannot reproduce the failure. */
	FAILED_SNAPSHOT_MS = 5000,
};

/* These hold the data of all groups, and stay open, so no other file can get their inodes. */
static const char *const names[] = {"superblock", "raft.db", "raft.db-wal", "state.db", "state.db-wal"};

struct disk_probe {
	struct store *store;
	struct inbox *inbox;
	pthread_t thread;
	_Atomic int64_t full_until_ms;
	_Atomic uint64_t snapshot_bytes; /* of the last one that failed */

	/* Used by the thread only. */
	struct stat files[sizeof names / sizeof *names];
	int fd; /* -1: the file has not been created */
	uint64_t count;
	enum quorum_condition condition; /* as last reported */

	pthread_mutex_t lock; /* protects the members below */
	pthread_cond_t wake;
	bool requested, stopping;
};

/* Uses the path, as a restart would. The directory's descriptor would follow a rename, and bypass a mount. */
static int check_files(const struct disk_probe *probe, struct store_error *error) {
	for (size_t i = 0; i < sizeof names / sizeof *names; i++) {
		char path[PATH_MAX];
		struct stat found;

		(void)snprintf(path, sizeof path, "%s/%s", store_get_path(probe->store), names[i]);
		if (stat(path, &found) < 0)
			return failure_errno(error, "find", path);
		if (found.st_dev != probe->files[i].st_dev || found.st_ino != probe->files[i].st_ino)
			return failure(error, -ESTALE, "%s is not the file that the node has open", path);
	}
	return 0;
}

/* Keeps the first file that it creates, for the test writes. */
static int check_space(struct disk_probe *probe, struct store_error *error) {
	struct statvfs disk;
	int fd, r = store_open_scratch(probe->store, &fd, error);

	if (r != 0)
		return r;
	if (probe->fd < 0)
		probe->fd = fd;
	else
		(void)close(fd); /* it is empty */
	if (clock_ms() < probe->full_until_ms || fstatvfs(probe->fd, &disk) < 0 ||
	    (uint64_t)disk.f_bavail * disk.f_frsize < probe->snapshot_bytes)
		return failure(error, STORE_FULL, "it could not take the last snapshot");
	return 0;
}

static enum quorum_condition examine(struct disk_probe *probe, bool requested, struct store_error *error) {
	const bool suspect = probe->condition != QUORUM_OK || clock_ms() < probe->full_until_ms;
	uint8_t sector[SECTOR_BYTES] = {0};
	int r;

	if (check_files(probe, error) != 0)
		return QUORUM_DATA_MISSING;
	if (!requested && !suspect)
		return QUORUM_OK;
	if ((probe->fd < 0 || suspect) && check_space(probe, error) != 0)
		return QUORUM_DISK_FULL;
	/* The contents change, because some file systems skip a write of identical data. */
	probe->count++;
	memcpy(sector, &probe->count, sizeof probe->count);
	errno = ENOSPC; /* for a short write */
	if (pwrite(probe->fd, sector, sizeof sector, 0) == sizeof sector && fdatasync(probe->fd) == 0)
		return QUORUM_OK;
	r = failure_errno(error, "write a test file in", store_get_path(probe->store));
	return r == STORE_FULL || r == -EDQUOT ? QUORUM_DISK_FULL : QUORUM_DISK_STALLED;
}

static void log_change(enum quorum_condition condition, const struct store_error *error) {
	if (condition == QUORUM_OK)
		log_warning("the data directory is in order again");
	else if (condition == QUORUM_DATA_MISSING)
		log_error("the node's data was deleted, replaced or hidden, and a stop would lose it; back up now, and "
			  "see 'Deleted data' in RECOVERY.md: error=\"%s\"",
			  error->text);
	else
		log_error(
			"the data directory cannot be written; check the disk, its space and its inodes: error=\"%s\"",
			error->text);
}

static void probe_disk(struct disk_probe *probe, bool requested) {
	struct store_error error;
	const enum quorum_condition condition = examine(probe, requested, &error);
	struct disk_report *report;

	if (condition != probe->condition)
		log_change(condition, &error);
	else if (!requested)
		return;
	probe->condition = condition;
	report = fatal_alloc(sizeof *report);
	*report = (struct disk_report){.item.kind = INBOX_DISK_PROBED, .requested = requested, .condition = condition};
	inbox_post(probe->inbox, &report->item);
}

static void *run(void *arg) {
	struct disk_probe *probe = arg;

	pthread_mutex_lock(&probe->lock);
	while (!probe->stopping) {
		const bool requested = probe->requested;

		probe->requested = false;
		pthread_mutex_unlock(&probe->lock);
		probe_disk(probe, requested);
		pthread_mutex_lock(&probe->lock);
		if (!probe->requested && !probe->stopping)
			(void)clock_wait(&probe->wake, &probe->lock, clock_ms() + CHECK_INTERVAL_MS);
	}
	pthread_mutex_unlock(&probe->lock);
	return NULL;
}

struct disk_probe *disk_probe_start(struct store *store, struct inbox *inbox) {
	struct disk_probe *probe = fatal_alloc(sizeof *probe);
	int r;

	probe->store = store;
	probe->inbox = inbox;
	probe->fd = -1;
	probe->condition = QUORUM_OK;
	for (size_t i = 0; i < sizeof names / sizeof *names; i++)
		(void)fstatat(store_get_directory(store), names[i], &probe->files[i], 0); /* zeros match no file */
	pthread_mutex_init(&probe->lock, NULL);
	clock_cond_init(&probe->wake);
	r = pthread_create(&probe->thread, NULL, run, probe);
	if (r != 0)
		fatal_stop("reason=\"the disk probe thread could not be started\" error=\"%s\"", strerror(r));
	return probe;
}

void disk_probe_request(struct disk_probe *probe) {
	pthread_mutex_lock(&probe->lock);
	probe->requested = true;
	pthread_mutex_unlock(&probe->lock);
	pthread_cond_signal(&probe->wake);
}

void disk_probe_note_failed_snapshot(struct disk_probe *probe, uint64_t bytes) {
	probe->snapshot_bytes = bytes;
	probe->full_until_ms = clock_ms() + FAILED_SNAPSHOT_MS;
}

void disk_probe_stop(struct disk_probe *probe) {
	pthread_mutex_lock(&probe->lock);
	probe->stopping = true;
	pthread_mutex_unlock(&probe->lock);
	pthread_cond_signal(&probe->wake);
	pthread_join(probe->thread, NULL);

	if (probe->fd >= 0)
		(void)close(probe->fd); /* the contents do not matter */
	pthread_cond_destroy(&probe->wake);
	pthread_mutex_destroy(&probe->lock);
	free(probe);
}

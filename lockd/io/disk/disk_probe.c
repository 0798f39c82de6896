/* SPDX-License-Identifier: Apache-2.0 */
#include "disk_probe.h"

#include "common/log/log.h"
#include "lockd/io/logging/fatal.h"

#include <errno.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum { SECTOR_BYTES = 512, RETRY_MS = 200 };

struct disk_probe {
	struct store *store;
	struct inbox *inbox;
	pthread_t thread;

	/* Used by the thread only. */
	int fd; /* -1: the file has not been created */
	uint64_t count;
	bool failing;

	pthread_mutex_t lock; /* protects the members below */
	pthread_cond_t wake;
	bool requested, stopping;
};

/* Returns whether the disk responded. A lack of space or descriptors is a response, and is reported elsewhere. */
static bool probe_disk(struct disk_probe *probe) {
	uint8_t sector[SECTOR_BYTES] = {0};
	struct store_error error;

	if (probe->fd < 0 && store_open_scratch(probe->store, &probe->fd, &error) != 0)
		return true;
	/* The contents change, because some file systems skip a write of identical data. */
	probe->count++;
	memcpy(sector, &probe->count, sizeof probe->count);
	if ((pwrite(probe->fd, sector, sizeof sector, 0) >= 0 && fdatasync(probe->fd) == 0) || errno == ENOSPC ||
	    errno == EDQUOT)
		return true;
	if (!probe->failing)
		log_error("a test write to the data directory failed; check the disk: error=\"%s\"", strerror(errno));
	probe->failing = true;
	return false;
}

static void *run(void *arg) {
	struct disk_probe *probe = arg;

	pthread_mutex_lock(&probe->lock);
	while (!probe->stopping) {
		struct inbox_item *item;

		if (!probe->requested && !probe->failing) {
			pthread_cond_wait(&probe->wake, &probe->lock);
			continue;
		}
		probe->requested = false;
		pthread_mutex_unlock(&probe->lock);
		if (probe_disk(probe)) {
			probe->failing = false;
			item = fatal_alloc(sizeof *item);
			item->kind = INBOX_DISK_PROBED;
			inbox_post(probe->inbox, item);
		} else {
			(void)poll(NULL, 0, RETRY_MS);
		}
		pthread_mutex_lock(&probe->lock);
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
	pthread_mutex_init(&probe->lock, NULL);
	pthread_cond_init(&probe->wake, NULL);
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

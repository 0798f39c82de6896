/* SPDX-License-Identifier: Apache-2.0 */
#include "log_queue.h"
#include "common/system/clock.h"
#include "common/system/files.h"

#include <errno.h>
#include <pthread.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

/* Precedes each line in a buffer, unaligned. */
struct header {
	uint32_t n;
	enum log_class class;
};

struct buffer {
	size_t n;
	char bytes[LOG_QUEUE_BYTES];
};

static log_notice_fn *notice_format; /* NULL until the thread runs */
static struct buffer buffers[2];     /* the thread writes one while the other one is filled */

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER; /* protects `filling` and the variables after it */
static pthread_cond_t has_work = PTHREAD_COND_INITIALIZER, progressed;
static struct buffer *filling = buffers;
static uint64_t n_queued, n_finished; /* lines; a finished line was written or its write failed */
static bool writing;
static bool stalled; /* a wait has timed out, and the thread has not been idle since */
static struct log_drops total, unreported;

static void count_drop(struct log_drops *drops, enum log_class class) {
	drops->lines++;
	drops->audit_records += class == LOG_CLASS_AUDIT;
}

/* ---- The thread ------------------------------------------------------------------------------------------------- */

/* Requires the lock, and releases it during each write. Adds the lines that fail to `drops`. */
static void write_lines(const struct buffer *buffer, struct log_drops *drops) {
	struct header header;

	for (size_t at = 0; at < buffer->n; at += sizeof header + header.n) {
		bool written;

		memcpy(&header, buffer->bytes + at, sizeof header);
		pthread_mutex_unlock(&lock);
		written = file_write_all(STDERR_FILENO, buffer->bytes + at + sizeof header, header.n) == 0;
		pthread_mutex_lock(&lock);
		if (!written) {
			count_drop(&total, header.class);
			count_drop(drops, header.class);
		}
		n_finished++;
		pthread_cond_broadcast(&progressed);
	}
}

/* Requires the lock, and releases it during the write. If that fails, the next notice includes these drops. */
static void write_notice(const struct log_drops *drops) {
	char notice[LOG_QUEUE_NOTICE_BYTES_MAX];
	bool written;

	pthread_mutex_unlock(&lock);
	written = file_write_all(STDERR_FILENO, notice, notice_format(drops, notice)) == 0;
	pthread_mutex_lock(&lock);
	if (!written) {
		unreported.lines += drops->lines;
		unreported.audit_records += drops->audit_records;
	}
}

/* Lines are dropped only when `filling` is full, so the notice belongs after the contents of that buffer. */
static void *run(void *arg) {
	pthread_mutex_lock(&lock);
	for (;;) {
		struct buffer *taken = filling;
		struct log_drops drops = unreported;

		writing = taken->n > 0;
		if (!writing) {
			stalled = false;
			pthread_cond_broadcast(&progressed);
			pthread_cond_wait(&has_work, &lock);
			continue;
		}
		filling = taken == buffers ? buffers + 1 : buffers;
		filling->n = 0;
		unreported = (struct log_drops){0};
		write_lines(taken, &drops);
		if (drops.lines > 0)
			write_notice(&drops);
	}
	return arg;
}

int log_queue_start(log_notice_fn *format_notice) {
	sigset_t all, before;
	pthread_t thread;
	int r;

	clock_cond_init(&progressed);
	if (atexit(log_queue_flush) != 0)
		return -ENOMEM;

	notice_format = format_notice;
	sigfillset(&all);
	pthread_sigmask(SIG_SETMASK, &all, &before);
	r = pthread_create(&thread, NULL, run, NULL);
	pthread_sigmask(SIG_SETMASK, &before, NULL);
	if (r != 0) {
		notice_format = NULL;
		return -r;
	}
	(void)pthread_detach(thread);
	return 0;
}

/* ---- The callers ------------------------------------------------------------------------------------------------ */

/* Requires the lock. Returns false on a timeout. */
static bool await_progress(int64_t end_ms) {
	const struct timespec end = {.tv_sec = end_ms / 1000, .tv_nsec = end_ms % 1000 * 1000000};

	return pthread_cond_timedwait(&progressed, &lock, &end) == 0;
}

/* Requires the lock. */
static void await_queued_lines(void) {
	const uint64_t target = n_queued;
	const int64_t end_ms = clock_read_ms(CLOCK_MONOTONIC) + LOG_QUEUE_WAIT_MS;

	while (!stalled && n_finished < target)
		if (!await_progress(end_ms) && n_finished < target)
			stalled = true;
}

void log_queue_put(enum log_class class, const char *line, size_t n) {
	const struct header header = {.n = (uint32_t)n, .class = class};
	const size_t limit = LOG_QUEUE_BYTES - (class == LOG_CLASS_ORDINARY ? LOG_QUEUE_RESERVED_BYTES : 0);

	if (!notice_format) {
		(void)file_write_all(STDERR_FILENO, line, n); /* There is nowhere to report a failure. */
		return;
	}
	pthread_mutex_lock(&lock);
	if (filling->n + sizeof header + n > limit)
		await_queued_lines();
	if (filling->n + sizeof header + n > limit) {
		count_drop(&total, class);
		count_drop(&unreported, class);
	} else {
		memcpy(filling->bytes + filling->n, &header, sizeof header);
		memcpy(filling->bytes + filling->n + sizeof header, line, n);
		filling->n += sizeof header + n;
		n_queued++;
		pthread_cond_signal(&has_work);
	}
	pthread_mutex_unlock(&lock);
}

void log_queue_wait(void) {
	pthread_mutex_lock(&lock);
	await_queued_lines();
	pthread_mutex_unlock(&lock);
}

bool log_queue_is_idle(void) {
	bool idle;

	pthread_mutex_lock(&lock);
	idle = !writing && filling->n == 0;
	pthread_mutex_unlock(&lock);
	return idle;
}

void log_queue_flush(void) {
	const int64_t end_ms = clock_read_ms(CLOCK_MONOTONIC) + LOG_QUEUE_FLUSH_MS;

	pthread_mutex_lock(&lock);
	while ((writing || filling->n > 0) && clock_read_ms(CLOCK_MONOTONIC) < end_ms)
		if (!await_progress(clock_read_ms(CLOCK_MONOTONIC) + LOG_QUEUE_FLUSH_IDLE_MS))
			break;
	pthread_mutex_unlock(&lock);
}

struct log_drops log_queue_drops(void) {
	struct log_drops drops;

	pthread_mutex_lock(&lock);
	drops = total;
	pthread_mutex_unlock(&lock);
	return drops;
}

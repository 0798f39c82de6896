/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/base/report_queue.h"
#include "common/system/clock.h"
#include "common/system/files.h"

#include <poll.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

enum {
	CAPACITY = 256,
	/* While standard error accepts output, the caller waits up to this long for its message to be written. The
	 * message then precedes the command's reaction to the event that it announces. */
	HANDOFF_MS = 50,
};

static struct {
	pthread_mutex_t mutex;
	pthread_cond_t changed;
	bool is_started, is_writing;
	char *lines[CAPACITY]; /* ring buffer */
	size_t first, n;
	size_t n_dropped; /* since the last line that was taken for writing */
} queue = {.mutex = PTHREAD_MUTEX_INITIALIZER};

bool output_is_blocked(int fd) {
	struct pollfd output = {.fd = fd, .events = POLLOUT};
	struct stat status;

	/* If the descriptor was closed at startup, it can be a signalfd, for which a write fails at once. */
	return poll(&output, 1, 0) == 0 && fstat(fd, &status) == 0 &&
	       (S_ISFIFO(status.st_mode) || S_ISSOCK(status.st_mode) || S_ISCHR(status.st_mode));
}

/* Does not use stdio, because exit() could wait for the lock of a stream that is blocked. */
static void write_line(const char *line) {
	(void)file_write_all(STDERR_FILENO, line, strlen(line));
}

static void write_dropped(size_t count) {
	char line[128];

	(void)snprintf(line, sizeof line, "lockctl: messages dropped because standard error was blocked: %zu\n", count);
	write_line(line);
}

static char *take_oldest(void) {
	char *line = queue.lines[queue.first];

	queue.first = (queue.first + 1) % CAPACITY;
	queue.n--;
	return line;
}

static bool is_idle(void) {
	return queue.n == 0 && !queue.is_writing;
}

[[noreturn]] static void *write_lines(void *user) {
	(void)user;
	(void)pthread_mutex_lock(&queue.mutex);
	for (;;) {
		size_t n_dropped;
		char *line;

		while (queue.n == 0)
			(void)pthread_cond_wait(&queue.changed, &queue.mutex);
		line = take_oldest();
		n_dropped = queue.n_dropped;
		queue.n_dropped = 0;
		queue.is_writing = true;
		(void)pthread_mutex_unlock(&queue.mutex);

		if (n_dropped > 0)
			write_dropped(n_dropped);
		write_line(line);
		free(line);

		(void)pthread_mutex_lock(&queue.mutex);
		queue.is_writing = false;
		(void)pthread_cond_broadcast(&queue.changed);
	}
}

int report_queue_start(void) {
	pthread_t thread;
	int r;

	clock_cond_init(&queue.changed);
	r = pthread_create(&thread, NULL, write_lines, NULL);
	if (r)
		return r;
	(void)pthread_detach(thread);
	queue.is_started = true;
	return 0;
}

bool report_queue_add(const char *message) {
	bool should_wait;
	char *line;

	if (!queue.is_started)
		return false;
	if (asprintf(&line, "lockctl: %s\n", message) < 0)
		return output_is_blocked(STDERR_FILENO); /* otherwise the caller writes it */
	(void)pthread_mutex_lock(&queue.mutex);
	should_wait = is_idle() && !output_is_blocked(STDERR_FILENO);
	if (queue.n == CAPACITY) {
		free(take_oldest());
		queue.n_dropped++;
	}
	queue.lines[(queue.first + queue.n++) % CAPACITY] = line;
	(void)pthread_cond_broadcast(&queue.changed);
	(void)pthread_mutex_unlock(&queue.mutex);
	if (should_wait)
		(void)report_queue_flush(HANDOFF_MS);
	return true;
}

bool report_queue_flush(int wait_ms) {
	const struct timespec end = clock_deadline(wait_ms);
	bool is_flushed;

	(void)pthread_mutex_lock(&queue.mutex);
	while (!is_idle() && pthread_cond_timedwait(&queue.changed, &queue.mutex, &end) == 0)
		continue;
	is_flushed = is_idle();
	(void)pthread_mutex_unlock(&queue.mutex);
	return is_flushed;
}

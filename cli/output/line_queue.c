/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/output/line_queue.h"
#include "cli/base/report.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/eventfd.h>
#include <unistd.h>

int line_queue_init(struct line_queue *lines) {
	*lines = (struct line_queue){.mutex = PTHREAD_MUTEX_INITIALIZER,
				     .wake_fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK)};
	if (lines->wake_fd >= 0)
		return 0;
	return report_resource_error("create a file descriptor to wait for events", errno);
}

static char *pop(struct line_queue *lines, bool *ret_overrun) {
	char *line = NULL;

	(void)pthread_mutex_lock(&lines->mutex);
	if (lines->n > 0) {
		line = lines->lines[lines->first];
		lines->first = (lines->first + 1) % LINE_QUEUE_CAPACITY;
		lines->n--;
	}
	*ret_overrun = lines->overrun;
	(void)pthread_mutex_unlock(&lines->mutex);
	return line;
}

void line_queue_deinit(struct line_queue *lines) {
	bool overrun;
	char *line;

	while ((line = pop(lines, &overrun)))
		free(line);
	(void)close(lines->wake_fd);
	(void)pthread_mutex_destroy(&lines->mutex);
}

void line_queue_add(struct line_queue *lines, char *line, const char *cursor) {
	(void)pthread_mutex_lock(&lines->mutex);
	if (line && !lines->overrun && lines->n < LINE_QUEUE_CAPACITY) {
		lines->lines[(lines->first + lines->n++) % LINE_QUEUE_CAPACITY] = line;
		line = NULL;
		(void)snprintf(lines->cursor, sizeof lines->cursor, "%s", cursor);
	} else {
		lines->overrun = true;
	}
	(void)pthread_mutex_unlock(&lines->mutex);
	free(line);
	/* EAGAIN means that a wake-up is already pending. */
	(void)eventfd_write(lines->wake_fd, 1);
}

void line_queue_fail(struct line_queue *lines, enum lockd_status status) {
	lines->failure = status;
	(void)eventfd_write(lines->wake_fd, 1);
}

int line_queue_print(struct line_queue *lines, struct lockd_client *client, struct signals *signals, uint64_t count,
		     const char *verb, const char *option) {
	bool overrun;

	for (uint64_t printed = 0;;) {
		const enum lockd_status failure = lines->failure; /* read first, so that no earlier line is lost */
		char *line = pop(lines, &overrun);
		int r;

		if (line) {
			puts(line);
			free(line);
			r = report_stdout();
			if (r || ++printed == count)
				return r;
			continue;
		}
		if (signals_next_end(signals))
			return 0;
		if (failure)
			return report_status(client, verb, failure);
		if (overrun) {
			report("%s: event buffer overflowed because the output was read too slowly; continue with %s %s",
			       verb, option, lines->cursor);
			return EXIT_OTHER;
		}
		if (is_shut_out(client))
			return report_status(client, verb, LOCKD_UNREACHABLE);
		signals_wait(signals, lines->wake_fd, REJECTION_CHECK_MS);
	}
}

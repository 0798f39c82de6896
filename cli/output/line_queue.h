/* SPDX-License-Identifier: Apache-2.0 */
/* A bounded queue of output lines from a library callback to the main thread. Callbacks must not block, but writing
 * to a pipe can. If the queue overflows, printing ends with an error that gives the cursor to resume from. */
#ifndef CLI_OUTPUT_LINE_QUEUE_H
#define CLI_OUTPUT_LINE_QUEUE_H

#include "cli/base/signals.h"

#include <lockd/lockd.h>
#include <pthread.h>
#include <stddef.h>
#include <stdint.h>

enum { LINE_QUEUE_CAPACITY = 1024, LINE_QUEUE_CURSOR_BYTES = 3072 /* enough for 64 Raft groups */ };

struct line_queue {
	pthread_mutex_t mutex;
	int wake_fd;
	char *lines[LINE_QUEUE_CAPACITY]; /* ring buffer */
	size_t first, n;
	bool overrun;                         /* a line was dropped, so all later lines are dropped too */
	_Atomic enum lockd_status failure;    /* printing ends with this error, unless it is OK */
	char cursor[LINE_QUEUE_CURSOR_BYTES]; /* of the last line that was queued */
};

/* Returns 0, or reports the error and returns an exit status. */
int line_queue_init(struct line_queue *lines);
void line_queue_deinit(struct line_queue *lines);

/* Takes ownership of `line`, which has no newline. NULL (a failed allocation) counts as an overflow. Thread-safe. */
void line_queue_add(struct line_queue *lines, char *line, const char *cursor);
/* Ends the printing with this error, after the queued lines. Thread-safe. */
void line_queue_fail(struct line_queue *lines, enum lockd_status status);

/* Prints lines until a terminating signal arrives or `count` lines are printed (0: no limit). Returns the exit
 * status. The overflow error contains `verb`, and `option` with the cursor of the last line printed. Also fails when
 * the queue is empty and the nodes reject the certificate of `client`. */
int line_queue_print(struct line_queue *lines, struct lockd_client *client, struct signals *signals, uint64_t count,
		     const char *verb, const char *option);

#endif

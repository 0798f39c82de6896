/* SPDX-License-Identifier: Apache-2.0 */
/* Writes formatted log lines to standard error on a separate thread, so that a reader or a disk that stalls cannot
 * block the server. Lines wait in a bounded queue. If it is full, they are dropped and counted.
 *
 * O_NONBLOCK is no alternative: it does not apply to files, and it would affect every process that shares the pipe.
 *
 * Except for log_queue_start(), any thread may call these functions. None of them allocates memory. */
#ifndef COMMON_LOG_LOG_QUEUE_H
#define COMMON_LOG_LOG_QUEUE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum {
	LOG_QUEUE_BYTES = 1 << 20,
	LOG_QUEUE_RESERVED_BYTES = LOG_QUEUE_BYTES / 4, /* for errors and audit records only */
	LOG_QUEUE_WAIT_MS = 50,                         /* well below the shortest default election timeout */
	LOG_QUEUE_FLUSH_IDLE_MS = 1000,
	LOG_QUEUE_FLUSH_MS = 5000,
	LOG_QUEUE_NOTICE_BYTES_MAX = 4096,
};

enum log_class { LOG_CLASS_ORDINARY, LOG_CLASS_ERROR, LOG_CLASS_AUDIT };

struct log_drops {
	uint64_t lines;
	uint64_t audit_records; /* also counted in `lines` */
};

/* Formats the line that reports dropped lines, and returns its length. */
typedef size_t log_notice_fn(const struct log_drops *drops, char out[LOG_QUEUE_NOTICE_BYTES_MAX]);

/* Starts the thread, and registers log_queue_flush() with atexit(). Until then, log_queue_put() writes directly. Call
 * once, before other threads exist. Returns 0 or a negative errno value. */
int log_queue_start(log_notice_fn *format_notice);

/* If the queue is full, calls log_queue_wait() before it drops the line. */
void log_queue_put(enum log_class class, const char *line, size_t n);

/* Waits until the queued lines are written, for at most LOG_QUEUE_WAIT_MS. After a timeout, further calls return at
 * once until the thread has caught up. */
void log_queue_wait(void);

bool log_queue_is_idle(void);

/* Waits until everything is written. Gives up after LOG_QUEUE_FLUSH_IDLE_MS without progress, or after
 * LOG_QUEUE_FLUSH_MS in total. */
void log_queue_flush(void);

/* Returns the totals since the start of the process, including lines whose write failed. */
struct log_drops log_queue_drops(void);

#endif

/* SPDX-License-Identifier: Apache-2.0 */
/* Writes the lines of report() in a thread, so that a full pipe or a stopped terminal cannot delay the caller. Standard
 * error cannot be made nonblocking instead, because the command and the shell share its file description. */
#ifndef CLI_BASE_REPORT_QUEUE_H
#define CLI_BASE_REPORT_QUEUE_H

/* Starts the thread, which inherits the caller's signal mask. Returns 0 or an errno value. Call it at most once. A child
 * process must not call report() afterwards. */
int report_queue_start(void);

/* Queues a copy of `message`, or returns false if the queue has not been started. A full queue drops its oldest
 * message, and the output says so. Thread-safe. */
bool report_queue_add(const char *message);

/* Waits up to `wait_ms` until all messages have been written, or have failed. Returns whether they have. */
bool report_queue_flush(int wait_ms);

/* Whether a write to `fd` would have to wait for a reader. */
bool output_is_blocked(int fd);

#endif

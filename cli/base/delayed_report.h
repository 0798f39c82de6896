/* SPDX-License-Identifier: Apache-2.0 */
/* Tells a user at a terminal what a subcommand is waiting for, if a blocking call takes more than a second. */
#ifndef CLI_BASE_DELAYED_REPORT_H
#define CLI_BASE_DELAYED_REPORT_H

#include <pthread.h>
#include <stdint.h>

struct delayed_report {
	char text[256];
	int cancel_fd; /* -1: no report is pending */
	pthread_t thread;
};

/* Prints "VERB: waiting up to LIMIT for EVENT" after a second, unless delayed_report_end() comes first. Does nothing
 * if standard error is not a terminal, or if no thread can be started. A negative limit is omitted. */
void delayed_report_begin(struct delayed_report *delayed, const char *verb, int64_t limit_ms, const char *event);
void delayed_report_end(struct delayed_report *delayed);

#endif

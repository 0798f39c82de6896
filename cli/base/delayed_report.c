/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/base/delayed_report.h"

#include "cli/base/report.h"
#include "common/text/duration.h"

#include <poll.h>
#include <stdio.h>
#include <sys/eventfd.h>
#include <unistd.h>

enum { DELAY_MS = 1000 };

static void *run(void *user) {
	const struct delayed_report *delayed = user;
	struct pollfd cancelled = {.fd = delayed->cancel_fd, .events = POLLIN};

	if (poll(&cancelled, 1, DELAY_MS) == 0)
		report("%s", delayed->text);
	return NULL;
}

void delayed_report_begin(struct delayed_report *delayed, const char *verb, int64_t limit_ms, const char *event) {
	delayed->cancel_fd = isatty(STDERR_FILENO) ? eventfd(0, EFD_CLOEXEC) : -1;
	if (delayed->cancel_fd < 0)
		return;
	if (limit_ms < 0)
		(void)snprintf(delayed->text, sizeof delayed->text, "%s: waiting for %s", verb, event);
	else
		(void)snprintf(delayed->text, sizeof delayed->text, "%s: waiting up to %s for %s", verb,
			       duration_describe((uint64_t)limit_ms).text, event);
	if (pthread_create(&delayed->thread, NULL, run, delayed) == 0)
		return;
	(void)close(delayed->cancel_fd);
	delayed->cancel_fd = -1;
}

void delayed_report_end(struct delayed_report *delayed) {
	if (delayed->cancel_fd < 0)
		return;
	(void)eventfd_write(delayed->cancel_fd, 1);
	(void)pthread_join(delayed->thread, NULL);
	(void)close(delayed->cancel_fd);
	delayed->cancel_fd = -1;
}

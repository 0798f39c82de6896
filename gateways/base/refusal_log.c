/* SPDX-License-Identifier: Apache-2.0 */
#include "gateways/base/refusal_log.h"
#include "common/system/clock.h"
#include "gateways/base/ip_address.h"
#include "gateways/base/log.h"
#include "gateways/base/users.h"

#include <stdio.h>
#include <string.h>

enum { PERIOD_MS = 60000, LINES_MAX = 100, LINES_PER_ADDRESS_MAX = 10 };

_Atomic uint64_t refusal_log_failed_sign_ins;

static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;
static unsigned n_unreported;
static struct line {
	int64_t until_ms;
	struct in6_addr from;
	const char *reason;
	char workload[WORKLOAD_BYTES_MAX];
} lines[LINES_MAX];

void refusal_log_write(const char *event, struct in6_addr from, const char *workload, const char *reason) {
	const int64_t now_ms = clock_ms();
	char address[INET6_ADDRSTRLEN];
	struct line *unused = NULL;
	unsigned used = 0; /* by this address; the same line uses up all */

	refusal_log_failed_sign_ins += !strcmp(event, "sign-in-failed");
	(void)pthread_mutex_lock(&mutex);
	for (struct line *line = lines; line < lines + LINES_MAX; line++)
		if (line->until_ms <= now_ms)
			unused = line;
		else if (IN6_ARE_ADDR_EQUAL(&line->from, &from))
			used += line->reason == reason && !strcmp(line->workload, workload) ? LINES_PER_ADDRESS_MAX : 1;
	if (unused && used < LINES_PER_ADDRESS_MAX) {
		*unused = (struct line){.until_ms = now_ms + PERIOD_MS, .from = from, .reason = reason};
		(void)snprintf(unused->workload, sizeof unused->workload, "%s", workload);
		gateway_log(LOG_LEVEL_WARNING, "event=%s from=%s workload=\"%s\" reason=\"%s\" unreported=%u", event,
			    ip_address_format(&from, address), workload, reason, n_unreported);
		n_unreported = 0;
	} else {
		n_unreported++;
	}
	(void)pthread_mutex_unlock(&mutex);
}

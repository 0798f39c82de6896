/* SPDX-License-Identifier: Apache-2.0 */
/* Logs the sessions that the gateway ends for lack of requests. The cluster sees only an ordinary release. */
#ifndef GATEWAYS_HTTP_HANDLERS_SESSION_LOG_H
#define GATEWAYS_HTTP_HANDLERS_SESSION_LOG_H

#include <jansson.h>
#include <lockd/lockd.h>

enum { SESSION_LOG_NAMES_MAX = 5 };

/* Starts zeroed. */
struct session_log {
	int64_t period_end_ms;
	unsigned n_logged, n_omitted; /* in this period */
	json_t *counts;               /* of both, by owner */
};

struct session_expiry {
	struct lockd_session *handle;
	const char *owner, *host, *label; /* may be NULL */
	const char *names[SESSION_LOG_NAMES_MAX];
	unsigned locks;
	uint64_t token; /* of the first lock */
	int64_t renewed_ms;
};

void session_log_write(struct session_log *log, const struct session_expiry *expiry, int64_t now_ms);
/* Reports the omitted lines if the period is over. */
void session_log_advance(struct session_log *log, int64_t now_ms);

#endif

/* SPDX-License-Identifier: Apache-2.0 */
/* When nodes and gateways warn about a TLS file: daily from its warning time, and at the expiry. */
#ifndef TLS_EXPIRY_WARNING_H
#define TLS_EXPIRY_WARNING_H

#include <stdint.h>

enum { TLS_WARNING_PERIOD_S = 28 * 24 * 60 * 60, TLS_SHORT_LIFETIME_S = 7 * 24 * 60 * 60 };

/* Returns when the warnings about a certificate begin: in the last sixth of its lifetime, and at most 28 days before
 * its expiry. `lockctl cert renew` renews in the last third, so a regular renewal comes first. Agents renew a
 * short-lived certificate as late as in the last tenth, so its warnings begin in the last twentieth. */
static inline int64_t tls_warning_time(int64_t begin, int64_t end) {
	const int64_t period = begin < end ? (end - begin) / (end - begin < TLS_SHORT_LIFETIME_S ? 20 : 6) : 0;

	return end - (period < TLS_WARNING_PERIOD_S ? period : TLS_WARNING_PERIOD_S);
}

/* Returns whether to report a CA without a known use. A long-lived one may serve absent clients. Its report ends
 * ten minutes early, or else the last sample in a monitoring system would look like an expired CA. */
static inline bool tls_reports_unused_ca(int64_t begin, int64_t end, int64_t now) {
	return end - begin >= TLS_SHORT_LIFETIME_S && now < end - 600;
}

/* The last warning about a file. Starts zeroed. Times are in seconds since the Unix epoch. */
struct tls_warning {
	int64_t end; /* the expiry that it was about */
	int64_t due; /* when it is repeated */
};

/* Returns whether a warning is due, and records it. None is due before `from`. */
static inline bool tls_warning_take(struct tls_warning *warning, int64_t from, int64_t end, int64_t now) {
	enum { DAY_S = 24 * 60 * 60 };

	if (now < from || (warning->end == end && now < warning->due))
		return false;
	*warning = (struct tls_warning){.end = end, .due = now < end && end < now + DAY_S ? end : now + DAY_S};
	return true;
}

#endif

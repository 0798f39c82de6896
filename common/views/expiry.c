/* SPDX-License-Identifier: Apache-2.0 */
#include "common/views/expiry.h"

#include <inttypes.h>
#include <stdio.h>
#include <time.h>

enum { MINUTE_S = 60, HOUR_S = 60 * MINUTE_S };

bool expiry_is_near(int64_t warning, int64_t end, int64_t now) {
	return end > 0 && now > 0 && now >= warning;
}

struct expiry_text expiry_describe(int64_t end, int64_t now) {
	const time_t at = (time_t)end;
	const int64_t left = end - now;
	const char *unit = "minute";
	int64_t n = (left + MINUTE_S - 1) / MINUTE_S;
	struct expiry_text phrase;
	char date[32] = "";
	struct tm tm;

	if (gmtime_r(&at, &tm))
		(void)strftime(date, sizeof date, "%Y-%m-%d UTC", &tm);
	if (left / EXPIRY_DAY_S >= 2) {
		n = left / EXPIRY_DAY_S;
		unit = "day";
	} else if (left / HOUR_S >= 2) {
		n = left / HOUR_S;
		unit = "hour";
	}
	if (left <= 0)
		(void)snprintf(phrase.text, sizeof phrase.text, "expired on %s", date);
	else
		(void)snprintf(phrase.text, sizeof phrase.text, "expires on %s (in %" PRId64 " %s%s)", date, n, unit,
			       n == 1 ? "" : "s");
	return phrase;
}

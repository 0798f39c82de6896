/* SPDX-License-Identifier: Apache-2.0 */
#include "common/views/event_name.h"

#include <stdio.h>
#include <time.h>

const char *event_kind_name(int kind) {
	switch (kind) {
	case LOCKD_NEWS_GAP: return "gap";
	case LOCKD_NEWS_GRANTED: return "granted";
	case LOCKD_NEWS_RELEASED: return "released";
	case LOCKD_NEWS_LOST: return "lost";
	case LOCKD_NEWS_BROKEN: return "broken";
	case LOCKD_NEWS_RECALLED: return "recalled";
	case LOCKD_NEWS_RESTING: return "resting";
	case LOCKD_NEWS_WOKEN: return "woken";
	default: return "other"; /* an event type added by a newer server */
	}
}

const char *event_kind_term(int kind) {
	switch (kind) {
	case LOCKD_NEWS_BROKEN: return "revoked";
	case LOCKD_NEWS_RESTING: return "cooldown";
	case LOCKD_NEWS_WOKEN: return "cooldown-end";
	default: return event_kind_name(kind);
	}
}

const char *event_time(const struct lockd_news *event, bool for_programs, char ret[EVENT_TIME_BYTES]) {
	const time_t seconds = (time_t)(event->time_ms / 1000);
	const char *format = event->age_is_minimum && !for_programs ? "<%FT%T" : "%FT%T";
	struct tm parts;
	size_t n;

	if (event->time_ms == 0 || !gmtime_r(&seconds, &parts))
		return "";
	n = strftime(ret, EVENT_TIME_BYTES, format, &parts);
	(void)snprintf(ret + n, EVENT_TIME_BYTES - n, for_programs ? ".%03uZ" : "Z", (unsigned)(event->time_ms % 1000));
	return ret;
}

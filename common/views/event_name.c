/* SPDX-License-Identifier: Apache-2.0 */
#include "common/views/event_name.h"

#include <lockd/lockd.h>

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

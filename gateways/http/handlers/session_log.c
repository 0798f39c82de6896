/* SPDX-License-Identifier: Apache-2.0 */
#include "gateways/http/handlers/session_log.h"
#include "api/limits.h"
#include "api/log_quote.h"
#include "api/share.h"
#include "gateways/base/log.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

enum { PERIOD_MS = 60000, LINES_PER_PERIOD = 100, TEXTS_BYTES_MAX = 800 };

/* Omits a text that is missing or does not fit. */
static void add_text(char texts[TEXTS_BYTES_MAX], const char *key, const char *text) {
	char quoted[LIMIT_NAME_BYTES_MAX + 5];
	size_t n = strlen(texts), space = TEXTS_BYTES_MAX - n;

	if (text && *text &&
	    (size_t)snprintf(texts + n, space, " %s=\"%s\"", key,
			     log_quote(text, strlen(text), sizeof quoted, quoted)) >= space)
		texts[n] = '\0';
}

void session_log_write(struct session_log *log, const struct session_expiry *expiry, int64_t now_ms) {
	static const char *const keys[SESSION_LOG_NAMES_MAX] = {"lock", "lock2", "lock3", "lock4", "lock5"};
	const char *owner = expiry->owner ? expiry->owner : "";
	const json_int_t own = json_integer_value(json_object_get(log->counts, owner));
	char texts[TEXTS_BYTES_MAX] = "";

	if (log->n_logged == 0)
		*log = (struct session_log){.period_end_ms = now_ms + PERIOD_MS, .counts = json_object()};
	(void)json_object_set_new_nocheck(log->counts, owner, json_integer(own + 1));
	if (!share_admits(LINES_PER_PERIOD, log->n_logged, (size_t)own, 1)) {
		log->n_omitted++;
		return;
	}
	log->n_logged++;
	add_text(texts, keys[0], expiry->names[0]);
	add_text(texts, "owner", expiry->owner);
	add_text(texts, "host", expiry->host);
	add_text(texts, "label", expiry->label);
	for (size_t i = 1; i < SESSION_LOG_NAMES_MAX; i++)
		add_text(texts, keys[i], expiry->names[i]);
	gateway_log(LOG_LEVEL_INFO,
		    "event=expired%s token=%" PRIu64 " locks=%u kind=http-session session=%s ttl_ms=%u "
		    "renewed_ms_ago=%" PRId64 " gateway_lease=%s",
		    texts, expiry->token, expiry->locks, lockd_session_id(expiry->handle),
		    lockd_session_ttl_ms(expiry->handle), now_ms - expiry->renewed_ms,
		    lockd_session_remaining_ms(expiry->handle) > 0 ? "valid" : "lost");
}

void session_log_advance(struct session_log *log, int64_t now_ms) {
	char texts[TEXTS_BYTES_MAX] = "";
	const char *owner, *largest = "";
	json_t *count;

	if (now_ms < log->period_end_ms)
		return;
	json_object_foreach(log->counts, owner, count) if (json_integer_value(count) >
							   json_integer_value(json_object_get(log->counts, largest)))
		largest = owner;
	add_text(texts, "largest", largest);
	if (log->n_omitted > 0)
		gateway_log(LOG_LEVEL_INFO, "event=expiries-omitted class=http-session unreported=%u%s", log->n_omitted,
			    texts);
	json_decref(log->counts);
	*log = (struct session_log){0};
}

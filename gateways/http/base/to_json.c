/* SPDX-License-Identifier: Apache-2.0 */
#include "gateways/http/base/to_json.h"

json_t *to_json_view(const struct lockd_view *view, size_t waiters_max) {
	struct lockd_view shown = *view;

	if (shown.n_waiters > waiters_max)
		shown.n_waiters = waiters_max;
	return lock_json_view(&shown, UNKNOWN_LEASE_NULL);
}

json_t *to_json_session(const struct lockd_session_info *session) {
	return json_pack("{s:o, s:o, s:o, s:o, s:I, s:o, s:I, s:I, s:I, s:o}", "id", to_json_text(session->id),
			 "session", to_json_text(session->id), "owner", to_json_text(session->owner), "host",
			 to_json_text(session->host), "pid", (json_int_t)session->pid, "label",
			 to_json_text(session->label), "ttl_ms", (json_int_t)session->ttl_ms, "held",
			 (json_int_t)session->held, "waiting", (json_int_t)session->waiting, "principal",
			 to_json_text(lockd_session_principal(session)));
}

json_t *to_json_answer(const struct lockd_answer *answer) {
	static const char *const levels[] = {[LOCKD_READ_LINEARIZABLE] = "linearizable",
					     [LOCKD_READ_SESSION] = "session",
					     [LOCKD_READ_STALE] = "stale"};

	return json_pack("{s:s, s:I, s:o, s:o}", "read", levels[answer->level], "node", (json_int_t)answer->node,
			 "revision", to_json_id(answer->revision), "age_ms",
			 answer->age_ms < 0 ? json_null() : json_integer(answer->age_ms));
}

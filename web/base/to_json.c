/* SPDX-License-Identifier: Apache-2.0 */
#include "web/base/to_json.h"
#include "cli/base/event_name.h"

#include <inttypes.h>
#include <stdio.h>

json_t *to_json_text(const char *text) {
	return text && *text ? json_string(text) : json_null();
}

json_t *to_json_id(uint64_t id) {
	char text[24];

	(void)snprintf(text, sizeof text, "%" PRIu64, id);
	return id ? json_string(text) : json_null();
}

static json_t *participant_document(const struct lockd_person *participant) {
	json_t *waits_for = json_array();

	for (size_t i = 0; i < participant->n_waits_for; i++)
		(void)json_array_append_new(waits_for, to_json_text(participant->waits_for[i]));
	return json_pack("{s:o, s:o, s:o, s:I, s:o, s:I, s:o, s:b, s:b, s:o, s:o, s:o, s:o}", "session",
			 to_json_text(participant->session), "owner", to_json_text(participant->owner), "host",
			 to_json_text(participant->host), "pid", (json_int_t)participant->pid, "label",
			 to_json_text(participant->label), "ttl_ms", (json_int_t)participant->ttl_ms, "lease_ms",
			 participant->lease_ms ? json_integer(participant->lease_ms) : json_null(), "detached",
			 participant->detached, "barred", participant->barred, "waits_for", waits_for, "value",
			 to_json_text(participant->value), "token", to_json_id(participant->token), "ttl_version",
			 participant->ttl_version ? json_integer((json_int_t)participant->ttl_version) : json_null());
}

static json_t *participants_document(const struct lockd_person *const *participants, size_t n) {
	json_t *array = json_array();

	for (size_t i = 0; i < n; i++)
		(void)json_array_append_new(array, participant_document(participants[i]));
	return array;
}

json_t *to_json_view(const struct lockd_view *view, size_t waiters_max) {
	size_t n_waiters = view->n_waiters < waiters_max ? view->n_waiters : waiters_max;

	return json_pack("{s:o, s:o, s:o, s:I, s:b, s:b, s:b, s:I, s:I, s:I, s:o, s:I, s:o, s:I, s:I}", "name",
			 to_json_text(view->name), "value", to_json_text(view->value), "token", to_json_id(view->token),
			 "held_ms", (json_int_t)view->held_ms, "shared", view->shared, "kept", view->kept, "recalled",
			 view->recalled, "permits_taken", (json_int_t)view->taken, "permits",
			 (json_int_t)(view->shared ? 0 : view->of), "grants", (json_int_t)view->grants, "holders",
			 participants_document(view->holders, view->n_holders), "waiting", (json_int_t)view->waiting,
			 "waiters", participants_document(view->waiters, n_waiters), "rest_ms",
			 (json_int_t)view->rest_ms, "rest_left_ms", (json_int_t)view->rest_left_ms);
}

json_t *to_json_session(const struct lockd_session_info *session) {
	return json_pack("{s:o, s:o, s:o, s:I, s:o, s:I, s:I, s:I}", "id", to_json_text(session->id), "owner",
			 to_json_text(session->owner), "host", to_json_text(session->host), "pid",
			 (json_int_t)session->pid, "label", to_json_text(session->label), "ttl_ms",
			 (json_int_t)session->ttl_ms, "held", (json_int_t)session->held, "waiting",
			 (json_int_t)session->waiting);
}

json_t *to_json_event(const struct lockd_news *event) {
	return json_pack("{s:s, s:o, s:o, s:o, s:o, s:o, s:I, s:o}", "event", news_kind_name(event->kind), "name",
			 to_json_text(event->name), "token", to_json_id(event->token), "session",
			 to_json_text(event->session), "owner", to_json_text(event->owner), "host",
			 to_json_text(event->host), "pid", (json_int_t)event->pid, "value", to_json_text(event->value));
}

json_t *to_json_answer(const struct lockd_answer *answer) {
	static const char *const levels[] = {[LOCKD_READ_LINEARIZABLE] = "linearizable",
					     [LOCKD_READ_SESSION] = "session",
					     [LOCKD_READ_STALE] = "stale"};

	return json_pack("{s:s, s:I, s:o, s:o}", "read", levels[answer->level], "node", (json_int_t)answer->node,
			 "revision", to_json_id(answer->revision), "age_ms",
			 answer->age_ms < 0 ? json_null() : json_integer(answer->age_ms));
}

/* SPDX-License-Identifier: Apache-2.0 */
#include "common/views/lock_json.h"
#include "common/views/event_name.h"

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

json_t *lock_json_participant(const struct lockd_person *participant, enum unknown_lease unknown) {
	const bool has_lease = participant->lease_ms > 0 || unknown == UNKNOWN_LEASE_ZERO;
	json_t *waits_for = json_array();

	for (size_t i = 0; i < participant->n_waits_for; i++)
		(void)json_array_append_new(waits_for, to_json_text(participant->waits_for[i]));
	return json_pack(
		"{s:o, s:o, s:o, s:o, s:I, s:o, s:I, s:I, s:I, s:o, s:o, s:o, s:o, s:b, s:b, s:o, s:o, s:o, s:b, s:b}",
		"id", to_json_text(participant->session), "session", to_json_text(participant->session), "owner",
		to_json_text(participant->owner), "host", to_json_text(participant->host), "pid",
		(json_int_t)participant->pid, "label", to_json_text(participant->label), "ttl_ms",
		(json_int_t)participant->ttl_ms, "held", (json_int_t)participant->held, "waiting",
		(json_int_t)participant->waiting, "principal", to_json_text(participant->principal), "token",
		to_json_id(participant->token), "ttl_version",
		participant->ttl_version ? json_integer((json_int_t)participant->ttl_version) : json_null(), "lease_ms",
		has_lease ? json_integer(participant->lease_ms) : json_null(), "detached", participant->detached,
		"barred", participant->barred, "waits_for", waits_for, "value", to_json_text(participant->value),
		"waited_ms", participant->waited_ms ? json_integer((json_int_t)participant->waited_ms) : json_null(),
		"waited_is_minimum", participant->waited_is_minimum, "connection_closed",
		participant->connection_closed);
}

static json_t *participants_document(const struct lockd_person *const *participants, size_t n,
				     enum unknown_lease unknown) {
	json_t *array = json_array();

	for (size_t i = 0; i < n; i++)
		(void)json_array_append_new(array, lock_json_participant(participants[i], unknown));
	return array;
}

json_t *lock_json_view(const struct lockd_view *view, enum unknown_lease unknown) {
	static const struct lockd_person none;
	const struct lockd_person *first = view->n_holders > 0 ? view->holders[0] : &none;

	return json_pack(
		"{s:o, s:o, s:o, s:o, s:o, s:o, s:o, s:o, s:o, s:I, s:I, "
		"s:b, s:b, s:b, s:I, s:I, s:I, s:o, s:o, s:I, s:I, s:b}",
		"name", to_json_text(view->name), "value", to_json_text(view->value), "token", to_json_id(view->token),
		"revision", to_json_id(view->revision), "owner", to_json_text(first->owner), "host",
		to_json_text(first->host), "pid", first != &none ? json_integer(first->pid) : json_null(), "session",
		to_json_text(first->session), "label", to_json_text(first->label), "held_ms", (json_int_t)view->held_ms,
		"waiting", (json_int_t)view->waiting, "shared", view->shared, "kept", view->kept, "recalled",
		view->recalled, "permits_taken", (json_int_t)view->taken, "permits",
		(json_int_t)(view->shared ? 0 : view->of), "grants", (json_int_t)view->grants, "holders",
		participants_document(view->holders, view->n_holders, unknown), "waiters",
		participants_document(view->waiters, view->n_waiters, unknown), "rest_ms", (json_int_t)view->rest_ms,
		"rest_left_ms", (json_int_t)view->rest_left_ms, "held_is_minimum", view->held_is_minimum);
}

json_t *lock_json_waits(const struct wait_graph *graph, enum unknown_lease unknown) {
	json_t *waits = json_array();

	for (const struct wait_edge *edge = graph->edges; edge < graph->edges + graph->n_edges; edge++)
		(void)json_array_append_new(
			waits, json_pack("{s:s, s:s, s:o, s:b}", "holds", graph->locks[edge->from]->name, "awaits",
					 graph->locks[edge->to]->name, "waiter",
					 lock_json_participant(edge->waiter, unknown), "in_cycle", edge->in_cycle));
	return json_pack("{s:o, s:b, s:b}", "waits", waits, "possible_deadlock", graph->has_cycle, "waits_incomplete",
			 graph->incomplete);
}

json_t *lock_json_event(const struct lockd_news *event) {
	char time[EVENT_TIME_BYTES];

	return json_pack("{s:s, s:o, s:o, s:o, s:o, s:o, s:I, s:o, s:o, s:o, s:b, s:o, s:I, s:b}", "event",
			 event_kind_name(event->kind), "name", to_json_text(event->name), "token",
			 to_json_id(event->token), "session", to_json_text(event->session), "owner",
			 to_json_text(event->owner), "host", to_json_text(event->host), "pid", (json_int_t)event->pid,
			 "value", to_json_text(event->value), "label", to_json_text(event->label), "cause",
			 to_json_text(event->cause), "revoked", event->revoked, "time",
			 to_json_text(event_time(event, true, time)), "age_ms", (json_int_t)event->age_ms,
			 "age_is_minimum", event->age_is_minimum);
}

/* SPDX-License-Identifier: Apache-2.0 */
/* The text of a server-sent event. It is immutable, so all streams that carry the event share one copy. */
#ifndef GATEWAYS_HTTP_BASE_EVENT_TEXT_H
#define GATEWAYS_HTTP_BASE_EVENT_TEXT_H

#include <jansson.h>
#include <stdatomic.h>

struct event_text {
	atomic_uint refs;
	size_t n;
	char bytes[];
};

/* These return NULL if out of memory. event_text_new() takes the reference to `document`. */
struct event_text *event_text_new(const char *id, const char *kind, json_t *document);
/* A block without data is not an event, but it sets the ID with which the client reconnects. */
struct event_text *event_text_new_cursor(const char *id);

/* Both ignore NULL. */
struct event_text *event_text_ref(struct event_text *text);
void event_text_unref(struct event_text *text);

#endif
